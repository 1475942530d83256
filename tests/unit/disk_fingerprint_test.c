/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which changes of a disk its fingerprint detects, and which it must accept.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include "base/timeouts.h"
#include "disk/fingerprint.h"
#include "scratch_dir.h"

#define GIB (UINT64_C(1) << 30)

static qm_disk_host host;

static qm_disk *
layer(void)
{
    g_autofree char *path = in_scratch("@/disk");

    return qm__layer_at(path, "vda", QM_USE_EXCLUSIVE);
}

/* Keeps the mtime, as on a LUN, which has none. */
static void
poke(uint64_t offset, const void *data, size_t length)
{
    int fd = open("disk", O_WRONLY);
    struct stat st;

    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(pwrite(fd, data, length, (off_t) offset), length);
    assert_int_equal(futimens(fd, (struct timespec[]){st.st_atim, st.st_mtim}),
                     0);
    close(fd);
}

static void
detects_byte(qm_fingerprint *print, uint64_t offset)
{
    g_autoptr(qm_disk) l = layer();

    CHECK_OK(qm__fingerprint_take(l, &host, print, &err));
    poke(offset, "x", 1);
    CHECK_FAILS(qm__fingerprint_check(l, &host, print, true, &err),
                QM_ERROR_MISMATCH);
    poke(offset, "", 1);
    CHECK_OK(qm__fingerprint_check(l, &host, print, true, &err));
}

static void
sample_covers_ends_and_partitions(void **state)
{
    qm_fingerprint print = {0};

    sh("truncate -s $((1024 * 1024 * 1024 * 1024 + 512)) disk");
    detects_byte(&print, 1080);
    detects_byte(&print, 1024 * GIB + 511);
    poke(510, "\x55\xaa", 2);
    poke(446 + 16 + 8, "\x00\x00\x20\x00", 4); /* MBR, second entry: 1 GiB */
    detects_byte(&print, GIB + 1080);
    detects_byte(&print, GIB + 1024 * 1024 + 1080); /* the first LV */
    poke(512, "EFI PART", 8);
    poke(1024 + 14 * 128 + 32, "\x00\x00\x40\x00", 4); /* entry 15: 2 GiB */
    poke(1024 + 32, "\xff\xff\xff\xff\xff\xff\xff\xff", 8);
    detects_byte(&print, 2 * GIB + 1080);
}

static void
sample_covers_recent_writes(void **state)
{
    g_autoptr(GRand) rand = g_rand_new_with_seed(1);
    qm_fingerprint print = {0};
    uint64_t last = 0;

    sh("truncate -s 1T disk");
    for (int i = 0; i < 1000; i++) {
        last = (uint64_t) g_rand_int_range(rand, 0, G_MAXINT32 - 8) * 512;
        qm__recent_add(&print.recent, last, 4096);
    }
    for (int i = 0; i < 1000; i++)
        qm__recent_add(&print.recent, 5 * GIB, 1024 * 1024);
    detects_byte(&print, last + 4095);
    detects_byte(&print, 5 * GIB + 65535);
}

static void
file_metadata(void **state)
{
    static const struct {
        const char *command;
        bool backing, same_node, accepted;
    } rows[] = {
        {"chmod 640 disk", false, true, true},
        {"cp -a disk new && mv new disk", false, true, true},
        {"touch disk", false, true, false},
        {"touch -d @5 disk", false, false, false},
        {"truncate -s 2G disk && touch -d @9 disk", false, true, false},
        {"cp disk new && mv new disk", false, false, false},
        {"cp disk new && mv new disk", true, true, false},
        {"touch disk", true, false, false},
    };
    g_autoptr(qm_disk) l = layer();

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        qm_fingerprint print = {.backing = rows[i].backing};

        sh("truncate -s 1G disk && touch -d @9 disk");
        CHECK_OK(qm__fingerprint_take(l, &host, &print, &err));
        sh(rows[i].command);
        if (qm__fingerprint_check(l, &host, &print, rows[i].same_node, NULL) !=
            rows[i].accepted)
            fail_msg("row %zu: %s", i, rows[i].command);
    }
}

static void
template_on_each_node(void **state)
{
    g_autoptr(qm_disk) l = layer();
    qm_fingerprint print = {.backing = true};

    sh("truncate -s 1G disk");
    CHECK_OK(qm__fingerprint_take(l, &host, &print, &err));
    print.inode++;
    print.mtime_us++;
    CHECK_OK(qm__fingerprint_check(l, &host, &print, false, &err));
    poke(0, "x", 1);
    CHECK_FAILS(qm__fingerprint_check(l, &host, &print, false, &err),
                QM_ERROR_MISMATCH);
    sh("rm disk"); /* missing is not changed: the memory is kept */
    CHECK_FAILS(qm__fingerprint_check(l, &host, &print, false, &err),
                QM_ERROR_NOT_FOUND);
}

static void
chain_is(const char *format, const char *expected)
{
    g_autoptr(GPtrArray) layers = qm__disks_new();
    g_autoptr(GString) found = g_string_new(NULL);
    g_autofree char *names = in_scratch(expected);
    qm_disk *top = layer();

    top->format = g_strdup(format);
    g_ptr_array_add(layers, top);
    qm__disk_complete_chains(layers, &host);
    for (guint i = 1; i < layers->len; i++)
        g_string_append_printf(found, "%s ",
                               ((qm_disk *) layers->pdata[i])->path);
    assert_string_equal(found->str, names);
}

static void
chains(void **state)
{
    sh("mkdir t && truncate -s 8M t/base &&"
       "qemu-img create -q -f qcow2 -o compat=0.10 -b base -F raw t/mid &&"
       "qemu-img create -q -f qcow2 -o data_file=$PWD/data -b t/mid -F qcow2 "
       "disk");
    chain_is("qcow2", "@/data @/t/mid @/t/base ");
    chain_is("raw", "");
    poke(8, "\xff\xff\xff\xff\xff\xff\xff\xff", 8);
    poke(100, "\xff\xff\xff\xff", 4);
    chain_is("qcow2", "");
}

static void
stored_format(void **state)
{
    g_autoptr(qm_fingerprints) all = qm__fingerprints_new();
    g_autoptr(qm_disk) l = layer();
    qm_fingerprint *print = qm__fingerprints_entry(all, l);
    g_autofree char *hash = NULL;
    g_autoptr(GBytes) data = NULL;

    sh("seq 1000000 >disk");
    all->image_id = 77;
    qm__recent_add(&print->recent, 3000320, 512);
    CHECK_OK(qm__fingerprint_take(l, &host, print, &err));
    /* Another sample would cost every saved VM its memory at an upgrade. */
    hash = g_base64_encode(print->hash, sizeof print->hash);
    assert_string_equal(hash, "E6VYSwnABU7iZWVvkkiUuTzUt9873aFAxXfHidFpvjY=");
    data = qm__fingerprints_out(all);
    assert_int_equal(g_bytes_get_size(data), 640);
    for (size_t n = 0; n <= 640; n++) {
        g_autoptr(GBytes) part = g_bytes_new(g_bytes_get_data(data, NULL), n);
        g_autoptr(qm_fingerprints) back = qm__fingerprints_in(part);

        assert_int_equal(back != NULL, n == 24 || n == 640);
        if (n < 640)
            continue;
        assert_int_equal(back->image_id, 77);
        print = qm__fingerprints_entry(back, l);
        assert_true(print->taken && print->sampled);
        CHECK_OK(qm__fingerprint_check(l, &host, print, true, &err));
    }
}

static bool
go_on(void *opaque, size_t bytes, GError **error)
{
    return true;
}

static void
whole_hash_covers_every_byte(void **state)
{
    static const uint64_t size = (5 << 20) + 512;
    static const uint64_t offsets[] = {0, 3000001, (5 << 20) + 511};
    uint8_t was[QM_SAMPLE_HASH], is[QM_SAMPLE_HASH];
    g_autoptr(qm_disk) l = layer();

    sh("truncate -s $((5 * 1024 * 1024 + 512)) disk");
    CHECK_OK(
        qm__fingerprint_hash_whole(l, &host, size, go_on, NULL, was, &err));
    for (size_t i = 0; i < G_N_ELEMENTS(offsets); i++) {
        poke(offsets[i], "x", 1);
        CHECK_OK(
            qm__fingerprint_hash_whole(l, &host, size, go_on, NULL, is, &err));
        assert_memory_not_equal(was, is, sizeof is);
        poke(offsets[i], "", 1);
    }
    poke(size, "a device may grow", 17);
    CHECK_OK(qm__fingerprint_hash_whole(l, &host, size, go_on, NULL, is, &err));
    assert_memory_equal(was, is, sizeof is);
}

static void
question_is_stored_and_answered(void **state)
{
    g_autoptr(qm_fingerprints) all = qm__fingerprints_new();
    g_autoptr(qm_fingerprints) back = NULL;
    g_autoptr(qm_disk) l = layer();
    qm_fingerprint *print = qm__fingerprints_entry(all, l);
    g_autoptr(GBytes) data = NULL;

    all->frozen = print->unchecked = print->whole = true;
    print->whole_hash[31] = 7;
    assert_false(qm__fingerprints_confirm(all));
    print->asked = true;
    print->asked_mtime_us = 5;
    data = qm__fingerprints_out(all);
    back = qm__fingerprints_in(data);
    assert_int_equal(back->layers->len, 1);
    print = qm__fingerprints_entry(back, l);
    assert_true(back->frozen && print->unchecked);
    assert_true(print->whole && print->whole_hash[31] == 7);
    assert_true(qm__fingerprints_confirm(back));
    assert_int_equal(print->mtime_us, 5);
    assert_false(print->asked || print->unchecked);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCRATCH(sample_covers_ends_and_partitions),
        IN_SCRATCH(sample_covers_recent_writes),
        IN_SCRATCH(file_metadata),
        IN_SCRATCH(template_on_each_node),
        IN_SCRATCH(chains),
        IN_SCRATCH(stored_format),
        IN_SCRATCH(whole_hash_covers_every_byte),
        IN_SCRATCH(question_is_stored_and_answered),
    };

    host.deadline = qm__deadline_in(600 * QM_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
