/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A user of libquickmig, compiled with an earlier release's headers.  It checks
 * the values in the public structs, and that the library writes nothing past
 * the end of those that the caller allocates.
 */
#include <quickmig/lifecycle.h>
#include <quickmig/vault.h>

#define GUARD UINT64_C(0xa5a5a5a5a5a5a5a5)
#define XML   "<domain><name>db</name></domain>"

static const uint8_t vm_uuid[QM_UUID_LEN] = {1, 2, 3};

static bool
allow_if_off(const qm_record *record, G_GNUC_UNUSED void *opaque,
             G_GNUC_UNUSED GError **error)
{
    return record->state == QM_STATE_OFF;
}

static qm_record
read_record(qm_vault *vault)
{
    struct {
        qm_record record;
        uint64_t guard;
    } out = {.guard = GUARD};

    g_assert_true(qm_vault_read_record(vault, &out.record, NULL));
    g_assert_cmphex(out.guard, ==, GUARD);
    return out.record;
}

static qm_record
decide_start(const qm_record *record)
{
    const qm_facts facts = {
        .self = {.id = 7, .name = "n7"},
        .owner = QM_OWNER_NOBODY,
        .domain = QM_DOMAIN_NONE,
        .image = QM_IMAGE_INCOMPLETE,
        .restore = QM_RESTORE_ALLOWED,
        .now_us = 2000,
        .fenced_us = 1000,
        .cause = "first boot",
    };
    struct {
        qm_decision decision;
        uint64_t guard;
    } out = {.guard = GUARD};

    qm_lifecycle_decide(record, QM_EVENT_START, &facts, &out.decision);
    g_assert_cmphex(out.guard, ==, GUARD);
    g_assert_cmpint(out.decision.row->action, ==, QM_ACTION_COLD_BOOT);
    g_assert_true(out.decision.write);
    return out.decision.next;
}

static void
check_record(qm_vault *vault, int64_t deadline)
{
    qm_record record = read_record(vault);

    g_assert_true(
        qm_vault_acquire(vault, allow_if_off, NULL, deadline, &record, NULL));
    record = decide_start(&record);
    g_assert_true(qm_vault_write_record(vault, &record, NULL));
    record = read_record(vault);
    g_assert_cmpint(record.state, ==, QM_STATE_RUNNING);
    g_assert_cmpuint(record.owner.id, ==, 7);
    g_assert_cmpstr(record.owner.name, ==, "n7");
    g_assert_cmpint(record.time_us, ==, 2000);
    g_assert_cmpint(record.fenced_us, ==, 1000);
    g_assert_cmpstr(record.cause, ==, "first boot");
}

static void
check_history(qm_vault *vault)
{
    const qm_history entry = {.sequence = 9, .pause_us = 50, .cause = "moved"};
    g_autoptr(GArray) entries = NULL;
    const qm_history *last;

    g_assert_true(qm_vault_append_history(vault, &entry, NULL));
    g_assert_true(qm_vault_read_history(vault, &entries, NULL));
    g_assert_cmpuint(g_array_get_element_size(entries), ==, sizeof(entry));
    g_assert_cmpuint(entries->len, >, 0);
    last = &g_array_index(entries, qm_history, entries->len - 1);
    g_assert_cmpuint(last->pause_us, ==, 50);
    g_assert_cmpstr(last->cause, ==, "moved");
}

static void
check_url(void)
{
    g_autoptr(qm_url) url = NULL;
    g_autoptr(GError) error = NULL;

    g_assert_false(qm_url_parse("relative", &url, &error));
    g_assert_error(error, QM_ERROR, QM_ERROR_INVALID);
    g_assert_true(
        qm_url_parse("iscsi://a,b/iqn.2026-01.org.example:db/3", &url, NULL));
    g_assert_cmpint(url->lun, ==, 3);
    g_assert_cmpstr(url->more[0], ==, "b:3260");
}

int
main(int argc, char **argv)
{
    const qm_vault_params params = {.url = argv[1], .node_id = 7};
    int64_t deadline = g_get_monotonic_time() + G_TIME_SPAN_MINUTE;
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) error = NULL;

    if (argc != 2) {
        g_printerr("usage: client EMPTY-DIRECTORY\n");
        return 2;
    }
    if (!qm_vault_format(&params, vm_uuid, "db", XML, false, deadline,
                         &error) ||
        !qm_vault_open(&params, deadline, &vault, &error)) {
        g_printerr("cannot create the vault: %s\n", error->message);
        return 1;
    }
    g_assert_cmpstr(qm_vault_get_info(vault)->name, ==, "db");
    check_record(vault, deadline);
    check_history(vault);
    check_url();
    return 0;
}
