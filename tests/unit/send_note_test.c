/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send: the file that says which host may run a VM.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <glib/gstdio.h>
#include "send/send-note.h"
#include "unit.h"

static const uint8_t uuid[QM_UUID_LEN] = {1, 2, 3};

static send_note *
example(void)
{
    send_note *note = send_note_new();
    send_copy *d = send_copy_new(qm__disk_new());

    memcpy(note->uuid, uuid, sizeof uuid);
    note->state = SEND_ASKED;
    note->name = g_strdup("vm\n1 = [x]");
    note->to = g_strdup("qemu+ssh://host2/system");
    note->rounds = 2;
    note->autostart = true;
    d->from->target = g_strdup("vda");
    d->from->path = g_strdup("/a/ vm1.img");
    d->overlay = g_strdup(d->from->path);
    d->from->format = g_strdup("raw");
    d->to->pool = g_strdup("default");
    d->dir = g_strdup("/b");
    d->spool = g_strdup("default");
    d->spool_dir = g_strdup("/b");
    d->to->volume = g_strdup("vm1.img");
    d->mark = g_strdup("1.5");
    g_ptr_array_add(note->disks, d);
    return note;
}

static void
test_written_and_read(void **state)
{
    g_autoptr(send_note) note = example();
    g_autoptr(send_note) read = NULL;
    g_auto(GStrv) all = NULL;
    const send_copy *d;

    CHECK_OK(send_note_read(uuid, &read, &err));
    assert_null(read);
    CHECK_OK(send_note_write(note, &err));
    CHECK_OK(send_note_read(uuid, &read, &err));
    assert_int_equal(read->state, SEND_ASKED);
    assert_string_equal(read->name, note->name);
    assert_string_equal(read->to, note->to);
    assert_int_equal(read->rounds, 2);
    assert_true(read->autostart && !read->undefine);
    assert_int_equal(read->disks->len, 1);
    d = read->disks->pdata[0];
    assert_string_equal(d->from->path, "/a/ vm1.img");
    assert_string_equal(d->mark, "1.5");
    all = send_notes();
    assert_int_equal(g_strv_length(all), 1);
    send_note_remove(uuid);
    g_clear_pointer(&read, send_note_free);
    CHECK_OK(send_note_read(uuid, &read, &err));
    assert_null(read);
}

/* It decides who runs: half of it, or another version's, is no file at all. */
static void
test_damaged(void **state)
{
    static const char *const wrong[] = {
        "x", "[send]\nversion=2\nstate=asked\nname=a\nto=b\n",
        "[send]\nversion=1\nstate=asked\nname=a\nto=b\n", /* no disk */
        "[send]\nversion=1\nstate=here\nname=a\nto=b\n[disk vda]\npath=/a\n"};
    g_autoptr(send_note) note = example();
    g_autofree char *dir = NULL;
    g_auto(GStrv) all = NULL;
    g_autofree char *path = NULL;

    CHECK_OK(send_note_write(note, &err));
    all = send_notes();
    path = g_build_filename(getenv("QM_STATE_DIR"), "send", all[0], NULL);
    for (size_t i = 0; i < G_N_ELEMENTS(wrong); i++) {
        send_note *read = NULL;

        assert_true(g_file_set_contents(path, wrong[i], -1, NULL));
        CHECK_FAILS(send_note_read(uuid, &read, &err), QM_ERROR_CORRUPT);
    }
    send_note_remove(uuid);
}

/* As releases wrote it that knew neither backing images nor flushes. */
static void
test_older_release(void **state)
{
    static const char text[] =
        "[send]\nversion=1\nstate=moved\nname=a\nto=b\nrounds=1\nran=true\n"
        "persistent=true\nautostart=false\nundefine=true\ndelete-disks=true\n"
        "[disk vda]\npath=/a/x\nformat=raw\noverlay=/a/x\npool=p\ndir=/b\n"
        "name=x\nspool=p\nspool-dir=/b\nmark=1.5\ndevice=false\n"
        "device-there=false\nfixed=false\nmade=false\nclaimed=true\n";
    g_autoptr(send_note) note = example(), read = NULL;
    g_auto(GStrv) all = NULL;
    g_autofree char *path = NULL;

    CHECK_OK(send_note_write(note, &err));
    all = send_notes();
    path = g_build_filename(getenv("QM_STATE_DIR"), "send", all[0], NULL);
    assert_true(g_file_set_contents(path, text, -1, NULL));
    CHECK_OK(send_note_read(uuid, &read, &err));
    assert_int_equal(read->state, SEND_MOVED);
    assert_true(read->delete_disks && !read->flushed);
    assert_false(((send_copy *) read->disks->pdata[0])->is_backing);
    send_note_remove(uuid);
}

static void
test_backing_image(void **state)
{
    g_autoptr(send_note) note = example(), read = NULL;

    ((send_copy *) note->disks->pdata[0])->is_backing = true;
    CHECK_OK(send_note_write(note, &err));
    CHECK_OK(send_note_read(uuid, &read, &err));
    assert_true(((send_copy *) read->disks->pdata[0])->is_backing);
    send_note_remove(uuid);
}

static int
set_up(void **state)
{
    char *dir = g_dir_make_tmp("send-note-XXXXXX", NULL);

    *state = dir;
    return dir == NULL || setenv("QM_STATE_DIR", dir, 1) != 0;
}

static int
tear_down(void **state)
{
    g_autofree char *dir = *state;
    g_autofree char *notes = g_build_filename(dir, "send", NULL);

    (void) g_rmdir(notes);
    return g_rmdir(dir);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_written_and_read),
        cmocka_unit_test(test_damaged),
        cmocka_unit_test(test_older_release),
        cmocka_unit_test(test_backing_image),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
