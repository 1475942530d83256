/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An image that is read by several sessions at once: whatever becomes of those
 * that only help, it comes back as it was written.
 */
#include "config.h"
#include "image_fixture.h"
#include "fake_lun.h"
#include "vault/backends/vault-lun-internal.h"

#define LENGTH  ((size_t) 56 * MIB + 12345) /* half of it compresses */
#define SIZE    ((size_t) 64 * MIB)
#define THREADS 6 /* half of them receive */

static uint8_t *memory; /* the LUN */
static uint8_t *stream; /* what is saved there */
static qm_url *url;

/* Sessions that log in to help. */
static struct {
    gint asked, let_in, answers;
    gint room;     /* for so many */
    int left;      /* each is lost after so many answers; < 0: never */
    bool silent;   /* … without a word */
    uint64_t size; /* of the LUN that they find */
} lanes;

/* On a lane's thread. */
static bool
log_in(const qm_lun_params *params, int64_t deadline, qm_lun **ret_lun,
       GError **error)
{
    if (g_atomic_int_add(&lanes.asked, 1) >= lanes.room) {
        g_set_error(error, QM_ERROR, QM_ERROR_BUSY, "no room");
        return false;
    }
    g_assert(params->nexus == QM_NEXUS_READER && params->reads_only);
    g_assert_cmpstr(params->portals[0], ==, "memory");
    *ret_lun = fake_lun_new(memory, lanes.size, lanes.left, lanes.silent,
                            &lanes.answers);
    (*ret_lun)->reads_only = params->reads_only;
    g_atomic_int_inc(&lanes.let_in);
    return true;
}

static void
expect_lanes(int room, int left, bool silent)
{
    memset(&lanes, 0, sizeof lanes);
    lanes.room = room;
    lanes.left = left;
    lanes.silent = silent;
    lanes.size = SIZE;
}

static void
open_vault(lun_backend *b, int left)
{
    *b = (lun_backend){.url = url,
                       .reader = fake_lun_new(memory, SIZE, left, false, NULL),
                       .open_lane = log_in,
                       .deadline = SOON};
}

static void
close_vault(lun_backend *b)
{
    assert_null(b->lanes);
    assert_true(b->busy == 0);
    qm__lun_close(b->reader);
}

/* Its log has chunks of all lengths, so that many lie across two reads. */
static int
save(void **state)
{
    lun_backend b;
    qm_store *store;
    int fd;

    assert_true(qm_url_parse("iscsi://127.0.0.1/iqn.2026-01.org.example:x/1",
                             &url, NULL));
    memory = g_malloc0(SIZE);
    stream = stream_new(LENGTH, STREAM_MIXED);
    fd = stream_fd(stream, LENGTH);
    open_vault(&b, -1);
    b.writer = fake_lun_new(memory, SIZE, -1, false, NULL);
    b.base.key = 1;
    CHECK_OK(lun_image(&b.base, IMAGE_ID, true, &store, &err));
    {
        g_autoptr(qm_image_writer) w =
            qm__image_writer_new(store, image_vm, IMAGE_ID, QM_CODEC_LZ4);

        CHECK_OK(qm__image_write_from(w, fd, NULL, 0, SOON, NULL, NULL, &err));
        CHECK_OK(qm__image_write_last(w, SOON, &err));
    }
    assert_int_equal(close(fd), 0);
    qm__lun_close(b.writer);
    close_vault(&b);
    return 0;
}

static int
forget(void **state)
{
    g_free(memory);
    g_free(stream);
    qm_url_free(url);
    return 0;
}

static bool
load(lun_backend *b, int64_t deadline, GError **error)
{
    g_autoptr(qm_image_reader) r = NULL;
    int fd = memfd_create("restored", MFD_CLOEXEC);
    qm_store *store;
    bool ok;

    CHECK_OK(lun_image(&b->base, IMAGE_ID, false, &store, &err));
    r = qm__image_reader_new(store, image_vm, IMAGE_ID);
    qm__image_reader_threads(r, THREADS);
    ok = qm__image_read_to(r, fd, false, deadline, NULL, NULL, error);
    if (ok)
        check_contents(fd, stream, LENGTH);
    assert_int_equal(close(fd), 0);
    return ok;
}

/* Loads until @answers came from sessions that help: when they have logged in
 * is theirs to say. */
static void
load_until(int answers)
{
    int64_t deadline = SOON;

    do {
        lun_backend b;

        assert_false(qm__passed(deadline));
        g_atomic_int_set(&lanes.asked, 0);
        open_vault(&b, -1);
        CHECK_OK(load(&b, SOON, &err));
        close_vault(&b);
    } while (g_atomic_int_get(&lanes.answers) < answers);
}

static void
in_order(void **state)
{
    expect_lanes(3, -1, false);
    load_until(30);
}

static void
lost_in_the_middle(void **state)
{
    expect_lanes(3, 2, false);
    load_until(6);
    expect_lanes(3, 0, false); /* with the first read */
    load_until(0);
}

static void
refused(void **state)
{
    expect_lanes(1, -1, false);
    load_until(10);
    expect_lanes(0, -1, false);
    load_until(0);
    assert_int_equal(g_atomic_int_get(&lanes.let_in), 0);
    assert_true(g_atomic_int_get(&lanes.asked) <= QM_LANES_MAX);
}

/* By the same address, but smaller: it is not read. */
static void
another_lun(void **state)
{
    int64_t deadline = SOON;

    expect_lanes(3, -1, false);
    lanes.size = SIZE / 2;
    while (g_atomic_int_get(&lanes.let_in) < 3) {
        assert_false(qm__passed(deadline));
        load_until(0);
    }
    load_until(0);
    assert_int_equal(g_atomic_int_get(&lanes.answers), 0);
}

/* The session that the image is on decides, whatever the others could do. */
static void
first_one_lost(void **state)
{
    lun_backend b;

    expect_lanes(3, -1, false);
    open_vault(&b, 15); /* while the others log in */
    CHECK_FAILS(load(&b, SOON, &err), QM_ERROR_LOST);
    close_vault(&b);
}

/* A load that is given up does not wait for sessions that say nothing. */
static void
given_up(void **state)
{
    int64_t deadline = SOON;
    bool ok;

    expect_lanes(3, 1, true);
    do {
        g_autoptr(GError) why = NULL;
        int64_t began;
        lun_backend b;

        assert_false(qm__passed(deadline));
        g_atomic_int_set(&lanes.asked, 0);
        open_vault(&b, -1);
        began = qm__now();
        ok = load(&b, qm__deadline_in(500 * QM_MS), &why);
        assert_true(ok || g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT));
        assert_true(qm__now() - began < 2 * QM_S);
        close_vault(&b);
    } while (ok);
}

static void
on_done(void *opaque, const GError *error)
{
    assert_null(error);
    (*(unsigned *) opaque)++;
}

/* A few MiB are not worth a login. */
static void
small(void **state)
{
    g_autofree uint8_t *buf = g_malloc(MIB);
    unsigned done = 0;
    lun_backend b;
    qm_store *store;

    expect_lanes(3, -1, false);
    open_vault(&b, -1);
    CHECK_OK(lun_image(&b.base, IMAGE_ID, false, &store, &err));
    assert_int_equal(store->ops->widen(store, 9), QM_LANES_MAX);
    for (unsigned i = 0; i < 8; i++) {
        CHECK_OK(store->ops->read(store, (uint64_t) i * MIB, buf, MIB, on_done,
                                  &done, &err));
        while (done == i)
            CHECK_OK(store->ops->service(store, POLLIN, &err));
        assert_int_equal(store->ops->wide_fd(store), -1);
    }
    assert_int_equal(store->ops->widen(store, 0), 0);
    assert_int_equal(g_atomic_int_get(&lanes.asked), 0);
    close_vault(&b);
}

static void
never(void *opaque, const qm_scsi_status *status)
{
    fail_msg("it was carried out");
}

static void
only_reads(void **state)
{
    static const qm_lun_op ops[] = {QM_LUN_WRITE, QM_LUN_UNMAP, QM_LUN_ZERO};
    g_autofree uint8_t *before = g_memdup2(memory, FAKE_BLOCK);
    g_autofree uint8_t *buf = g_malloc0(FAKE_BLOCK);

    for (size_t i = 0; i < G_N_ELEMENTS(ops); i++) {
        qm_lun *lun = fake_lun_new(memory, SIZE, -1, false, NULL);
        struct iovec iov = {buf, FAKE_BLOCK};

        lun->reads_only = true;
        lun->info.thin.unmap = true;
        lun->info.thin.unmap_max = MIB;
        CHECK_OK(qm__lun_read(lun, 0, buf, FAKE_BLOCK, SOON, &err));
        assert_memory_equal(buf, before, FAKE_BLOCK);
        memset(buf, 0xee, FAKE_BLOCK);
        assert_false(
            qm__lun_submit(lun, ops[i], 0, &iov, 1, false, never, NULL));
        assert_true(qm__lun_lost(lun));
        assert_memory_equal(memory, before, FAKE_BLOCK);
        qm__lun_close(lun);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(in_order),       cmocka_unit_test(lost_in_the_middle),
        cmocka_unit_test(refused),        cmocka_unit_test(another_lun),
        cmocka_unit_test(first_one_lost), cmocka_unit_test(given_up),
        cmocka_unit_test(small),          cmocka_unit_test(only_reads),
    };

    return cmocka_run_group_tests(tests, save, forget);
}
