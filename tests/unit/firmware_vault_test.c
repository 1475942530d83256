/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Two nodes and a vault: a node begins with the newest state that is to be had,
 * and never with an older one without saying so.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "engine/firmware/firmware.h"
#include "vault_fixture.h"

#define SELF  1
#define OTHER 2

/* --- which one counts ----------------------------------------------------- */

#define HERE   .here = true
#define KEPT   .kept = true, .kept_at
#define RECORD .record_at
#define OWNER  .ran_here = true
#define LABELS .labels = true
#define LAST   .labels = true, .same_run = true

static const struct {
    qm_fw_facts f;
    qm_fw_source source;
    bool doubt;
} choices[] = {
    {{LABELS}, QM_FW_NOTHING, false}, /* the first start */
    {{LABELS, HERE}, QM_FW_HERE, false},
    /* In the node that had it last, and in one that shares its files. */
    {{HERE, KEPT = 7, RECORD = 7, OWNER, LAST}, QM_FW_HERE, false},
    {{HERE, KEPT = 7, RECORD = 7, LAST}, QM_FW_HERE, false},
    {{HERE, KEPT = 6, RECORD = 7, LAST}, QM_FW_HERE, false},
    {{HERE, KEPT = 7, RECORD = 7, LABELS}, QM_FW_VAULT, false},
    {{KEPT = 7, RECORD = 7, LABELS}, QM_FW_VAULT, false},
    {{KEPT = 7, RECORD = 7, OWNER, LABELS}, QM_FW_VAULT, false}, /* lost */
    /* Restored here, and killed before its guest ran. */
    {{HERE, KEPT = 7, RECORD = 7, OWNER, LABELS}, QM_FW_VAULT, false},
    /* Where files have no labels the record has to do. */
    {{HERE, KEPT = 7, RECORD = 7, OWNER}, QM_FW_HERE, false},
    {{HERE, KEPT = 7, RECORD = 7}, QM_FW_VAULT, false},
    /* A node of the first release had it since, or we were upgraded there; or
     * it was libvirt's in between, there. */
    {{HERE, KEPT = 6, RECORD = 7, OWNER, LABELS}, QM_FW_HERE, false},
    {{HERE, KEPT = 6, RECORD = 7, LABELS}, QM_FW_VAULT, true},
    {{KEPT = 6, RECORD = 7, LABELS}, QM_FW_VAULT, true},
    {{HERE, RECORD = 7, OWNER, LABELS}, QM_FW_HERE, false},
    {{HERE, RECORD = 7, LABELS}, QM_FW_HERE, true},
    {{RECORD = 7, LABELS}, QM_FW_NOTHING, true},
    /* The same, or the next owner died before its guest ran. */
    {{HERE, KEPT = 6, RECORD = 7, LABELS, .no_older = true}, QM_FW_HERE, true},
    /* The same generation, but the VM has run on without storing. */
    {{HERE, KEPT = 7, .outdated = true, RECORD = 7, OWNER, LABELS},
     QM_FW_HERE,
     false},
    {{HERE, KEPT = 7, .outdated = true, RECORD = 7, LABELS}, QM_FW_VAULT, true},
    /* It did not fit into the vault. */
    {{HERE, KEPT = 6, RECORD = 7, LABELS}, QM_FW_VAULT, true},
    {{HERE, KEPT = 6, RECORD = 7, OWNER, LAST}, QM_FW_HERE, false},
};

static void
the_newest_counts(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(choices); i++) {
        bool doubt;

        assert_int_equal(qm__fw_choose(&choices[i].f, &doubt),
                         choices[i].source);
        assert_int_equal(doubt, choices[i].doubt);
    }
}

static void
only_who_ran_it_has_the_newest(void **state)
{
    qm_record r = {.state = QM_STATE_RUNNING, .owner = {.id = SELF}};

    assert_true(qm__fw_ran_here(&r, SELF));
    assert_false(qm__fw_ran_here(&r, OTHER));
    r.state = QM_STATE_OFF;
    assert_true(qm__fw_ran_here(&r, SELF));
    /* Loaded here, perhaps never resumed. */
    r.state = QM_STATE_RESTORING;
    assert_false(qm__fw_ran_here(&r, SELF));
    r.state = QM_STATE_SAVED;
    assert_false(qm__fw_ran_here(&r, SELF));
}

/* --- files and vault ------------------------------------------------------ */

static void
put(const char *path, const char *text)
{
    assert_true(g_file_set_contents(path, text, -1, NULL));
}

static void
check_file(const char *path, const char *text)
{
    g_autofree char *have = NULL;

    if (text == NULL) {
        assert_false(g_file_test(path, G_FILE_TEST_EXISTS));
        return;
    }
    assert_true(g_file_get_contents(path, &have, NULL, NULL));
    assert_string_equal(have, text);
}

static void
store(qm_vault *v, const qm_fw_item *item, uint64_t generation)
{
    g_autoptr(GBytes) data = NULL;
    qm_stamp stamp;

    CHECK_OK(qm__state_read(item->path, item->most, 0, &data, &stamp, &err));
    CHECK_OK(qm__fw_store(v, item, data, generation, NULL, &err));
}

static qm_record
run_of(uint64_t generation, uint32_t owner)
{
    return (qm_record){.state = QM_STATE_RUNNING,
                       .generation = generation,
                       .owner = {.id = owner, .boot = {(uint8_t) owner}}};
}

/* The guest of that run has written @text. */
static void
guest_writes(const qm_fw_item *item, const char *text, uint64_t generation,
             uint32_t owner)
{
    const qm_record record = run_of(generation, owner);

    put(item->path, text);
    qm__fw_label(item, fixture_uuid, &record);
}

static void
fetch(qm_vault *v, const qm_fw_item *item, uint64_t generation, uint32_t owner,
      bool expect_doubt)
{
    qm_fw_fetch f = {.vault = v,
                     .record = run_of(generation, owner),
                     .self = SELF,
                     .uid = getuid(),
                     .gid = getgid()};
    g_autofree char *text = NULL;
    bool doubt;

    CHECK_OK(qm__fw_fetch(&f, item, &doubt, &text, &err));
    assert_int_equal(doubt, expect_doubt);
    if (doubt)
        assert_non_null(strstr(text, "old"));
}

static void
state_follows_the_vm(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "a/b/web.fd");
    g_autofree char *old = g_strconcat(path, ".old", NULL);
    g_autofree char *dir = g_path_get_dirname(path);
    qm_firmware files = {.nvram = path};
    qm_fw_item items[QM_FW_ITEMS];
    qm_record r;
    g_autoptr(qm_vault) v = fixture_acquire(f, &r);

    if (geteuid() != 0)
        skip(); /* labels are trusted.* attributes */
    qm__fw_items(&files, items);
    assert_null(items[1].path);
    fetch(v, &items[0], 0, 0, false); /* nothing anywhere */
    check_file(path, NULL);

    assert_int_equal(g_mkdir_with_parents(dir, 0700), 0);
    guest_writes(&items[0], "first", 3, SELF);
    store(v, &items[0], 3);
    guest_writes(&items[0], "second", 3, SELF);
    fetch(v, &items[0], 3, SELF, false);
    check_file(path, "second"); /* it ran here, and is newer */
    fetch(v, &items[0], 3, OTHER, false);
    check_file(path, "first");
    check_file(old, NULL);

    guest_writes(&items[0], "second", 3, SELF);
    fetch(v, &items[0], 4, OTHER, true);
    check_file(path, "second"); /* of the run that the copy is of, and newer */
    guest_writes(&items[0], "third", 2, SELF);
    fetch(v, &items[0], 4, OTHER, true);
    check_file(path, "first");
    check_file(old, "third"); /* which of them is right, who knows */

    fixture_remove(dir);
    fetch(v, &items[0], 3, OTHER, false);
    check_file(path, "first"); /* with its directory */
}

/* Points to @path. */
static qm_fw_item
nvram_at(char *path)
{
    const qm_firmware files = {.nvram = path};
    qm_fw_item items[QM_FW_ITEMS];

    qm__fw_items(&files, items);
    return items[0];
}

/* Whatever file system it is: a guest elsewhere may be using the file. */
static void
shared_files_stay(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "web.fd");
    qm_fw_item nvram = nvram_at(path);
    qm_run_label label;
    qm_record r;
    g_autoptr(qm_vault) v = fixture_acquire(f, &r);

    if (!qm__state_get_label(f->dir, &label)) {
        print_message("no labels here\n");
        skip();
    }
    guest_writes(&nvram, "first", 3, OTHER);
    store(v, &nvram, 3);
    guest_writes(&nvram, "second", 3, OTHER);
    fetch(v, &nvram, 3, OTHER, false);
    check_file(path, "second");
}

static void
what_does_not_fit_makes_the_copy_old(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "web.fd");
    g_autoptr(GBytes) large = NULL;
    uint8_t *noise = g_malloc(QM_PART_NVRAM_MAX);
    qm_fw_item nvram = nvram_at(path);
    qm_record r;
    g_autoptr(qm_vault) v = fixture_acquire(f, &r);

    guest_writes(&nvram, "small", 3, SELF);
    store(v, &nvram, 3);
    for (size_t i = 0; i < QM_PART_NVRAM_MAX; i++)
        noise[i] = (uint8_t) g_random_int();
    large = g_bytes_new_take(noise, QM_PART_NVRAM_MAX);
    CHECK_FAILS(qm__fw_store(v, &nvram, large, 3, NULL, &err),
                QM_ERROR_NO_SPACE);
    CHECK_OK(qm__fw_outdate(v, QM_PART_NVRAM, 3, &err));
    fetch(v, &nvram, 3, OTHER, true);
    check_file(path, "small"); /* better than none */
}

/* Nodes of the first release run the VM and store nothing; what they change is
 * in their own files, and in the memory that moves.  An older copy is never
 * taken for the newest again. */
static void
a_run_that_stores_nothing_is_noticed(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "web.fd");
    qm_fw_item nvram = nvram_at(path);
    qm_record r;
    g_autoptr(qm_vault) v = fixture_acquire(f, &r);

    guest_writes(&nvram, "ours", 3, SELF);
    store(v, &nvram, 3);
    /* It ran there in 4, and was restored here in 5, but died before it was
     * stored. */
    CHECK_OK(qm__fw_restamp(v, QM_PART_NVRAM, 4, 5, &err));
    fixture_remove(path);
    fetch(v, &nvram, 5, OTHER, true);
    check_file(path, "ours");
    guest_writes(&nvram, "newer", 5, SELF);
    store(v, &nvram, 5);
    fetch(v, &nvram, 5, OTHER, false);
}

/* Nor does libvirt store anything: where it had the VM the files are the
 * newest, and elsewhere the copy is better than files of earlier runs. */
static void
a_vm_of_libvirts_leaves_an_old_copy(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "web.fd");
    qm_fw_item nvram = nvram_at(path);
    qm_record r;
    g_autoptr(qm_vault) v = fixture_acquire(f, &r);

    guest_writes(&nvram, "last", 3, SELF);
    store(v, &nvram, 3);
    CHECK_OK(qm__fw_outdate(v, QM_PART_NVRAM, 3, &err));
    put(path, "libvirt's");
    fetch(v, &nvram, 3, SELF, false);
    check_file(path, "libvirt's");
    guest_writes(&nvram, "earlier", 2, SELF);
    fetch(v, &nvram, 3, OTHER, true);
    check_file(path, "last");
    CHECK_OK(qm__fw_restamp(v, QM_PART_NVRAM, 3, 4, &err));
    fetch(v, &nvram, 4, OTHER, true);
}

/* --- files ---------------------------------------------------------------- */

static void
no_link_is_followed(void **state)
{
    fixture *f = *state;
    g_autofree char *secret = fixture_path(f, "secret");
    g_autofree char *link = fixture_path(f, "link");
    g_autoptr(GBytes) data = g_bytes_new_static("new", 3);
    GBytes *read = NULL;
    qm_stamp s;

    put(secret, "root's");
    assert_int_equal(symlink(secret, link), 0);
    CHECK_FAILS(qm__state_look(link, &s, &err), QM_ERROR_IO);
    CHECK_FAILS(qm__state_read(link, 100, 0, &read, &s, &err), QM_ERROR_IO);
    CHECK_OK(qm__state_write(link, data, getuid(), getgid(), false, &err));
    check_file(secret, "root's");
    check_file(link, "new");
}

static void
no_half_write_is_read(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "vars");
    GBytes *read = NULL;
    g_autoptr(GBytes) later = NULL;
    g_autoptr(GError) why = NULL;
    int tries = 0;
    qm_stamp s;

    put(path, "just written");
    do { /* a busy machine may pause between the two calls */
        g_clear_pointer(&read, g_bytes_unref);
        assert_int_equal(utimensat(AT_FDCWD, path, NULL, 0), 0);
    } while (qm__state_read(path, 100, qm__now(), &read, &s, &why) &&
             ++tries < 5);
    assert_true(g_error_matches(why, QM_ERROR, QM_ERROR_BUSY));
    CHECK_OK(qm__state_read(path, 100, FIXTURE_SOON, &later, &s, &err));
    CHECK_FAILS(qm__state_read(path, 5, 0, &read, &s, &err), QM_ERROR_NO_SPACE);
    put(path, "");
    CHECK_FAILS(qm__state_read(path, 100, 0, &read, &s, &err),
                QM_ERROR_NOT_FOUND);
}

/* As swtpm does it, in a process of its own, until @until is closed. */
static pid_t
take_tpm(const char *dir, int ready, int until)
{
    g_autofree char *lock = g_build_filename(dir, ".lock", NULL);
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    pid_t child = fork();
    char byte = 0;
    int fd;

    if (child != 0)
        return child;
    fd = open(lock, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0 && fcntl(fd, F_SETLK, &all) == 0 && write(ready, &byte, 1) == 1)
        (void) !read(until, &byte, 1);
    _exit(0);
}

static void
a_tpm_in_use_is_seen(void **state)
{
    fixture *f = *state;
    g_autofree char *path = fixture_path(f, "tpm2-00.permall");
    int ready[2], until[2];
    pid_t child;
    char byte;

    put(path, "keys");
    assert_false(qm__state_tpm_is_taken(path));
    assert_int_equal(pipe(ready), 0);
    assert_int_equal(pipe(until), 0);
    child = take_tpm(f->dir, ready[1], until[0]);
    assert_true(child > 0);
    (void) close(ready[1]);
    assert_int_equal(read(ready[0], &byte, 1), 1);
    assert_true(qm__state_tpm_is_taken(path));
    assert_int_equal(write(until[1], &byte, 1), 1);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_false(qm__state_tpm_is_taken(path)); /* the file stays */
    (void) close(ready[0]);
    (void) close(until[0]);
    (void) close(until[1]);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_counts),
        cmocka_unit_test(only_who_ran_it_has_the_newest),
        cmocka_unit_test_setup_teardown(state_follows_the_vm, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(shared_files_stay, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(what_does_not_fit_makes_the_copy_old,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test_setup_teardown(a_run_that_stores_nothing_is_noticed,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test_setup_teardown(a_vm_of_libvirts_leaves_an_old_copy,
                                        fixture_set_up, fixture_tear_down),
        cmocka_unit_test_setup_teardown(no_link_is_followed, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(no_half_write_is_read, fixture_set_up,
                                        fixture_tear_down),
        cmocka_unit_test_setup_teardown(a_tpm_in_use_is_seen, fixture_set_up,
                                        fixture_tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
