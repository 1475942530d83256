/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The XML at the head of libvirt's stream is changed on its way, and what
 * follows it stays; and a guest that leaves gets back what its owner wrote.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "domain/iscsi/remove-gates.h"
#include "image/stream-head.h"
#include "image/stream-internal.h"
#include "unit.h"

#define AT_COOKIE 32
#define COOKIE    "<cookie/>"
#define SOON      qm__deadline_in(QM_S)

static bool
longer(void *opaque, const char *xml, char **ret_xml, GError **error)
{
    *ret_xml = g_strconcat(xml, " and more", NULL);
    return true;
}

static uint32_t
get(const uint8_t *data, size_t at)
{
    uint32_t value;

    memcpy(&value, data + at, sizeof value);
    return value;
}

static const char *
text(const GByteArray *head, size_t at)
{
    return (const char *) head->data + at;
}

/* @cookie: is there one? */
static void
edit(bool cookie)
{
    static const char xml[] = "xml";
    uint32_t at = sizeof xml, length = at + (cookie ? sizeof COOKIE : 0);
    uint8_t header[QM_SAVE_HEADER] = {0};
    g_autoptr(GByteArray) head = NULL;
    int fds[2];

    memcpy(header + QM__AT_DATA_LEN, &length, sizeof length);
    if (cookie)
        memcpy(header + AT_COOKIE, &at, sizeof at);
    assert_int_equal(pipe2(fds, O_NONBLOCK), 0);
    assert_int_equal(write(fds[1], xml, sizeof xml), sizeof xml);
    if (cookie)
        assert_int_equal(write(fds[1], COOKIE, sizeof COOKIE), sizeof COOKIE);
    assert_int_equal(write(fds[1], "QEVM", 4), 4);
    CHECK_OK(qm__head_edit(fds[0], header, longer, NULL, SOON, &head, &err));
    assert_string_equal(text(head, QM_SAVE_HEADER), "xml and more");
    assert_int_equal(get(head->data, QM__AT_DATA_LEN),
                     head->len - QM_SAVE_HEADER);
    if (cookie)
        assert_string_equal(
            text(head, QM_SAVE_HEADER + get(head->data, AT_COOKIE)), COOKIE);
    else
        assert_int_equal(get(head->data, AT_COOKIE), 0);
    /* QEMU's part was not touched. */
    assert_int_equal(read(fds[0], header, sizeof header), 4);
    close(fds[0]);
    close(fds[1]);
}

static void
xml_is_changed(void **state)
{
    edit(true);
    edit(false);
}

static void
a_broken_head(void **state)
{
    uint8_t header[QM_SAVE_HEADER] = {0};
    g_autoptr(GByteArray) head = NULL;
    uint32_t length = 100;
    int fds[2];

    assert_int_equal(pipe2(fds, O_NONBLOCK), 0);
    CHECK_FAILS(qm__head_edit(fds[0], header, longer, NULL, SOON, &head, &err),
                QM_ERROR_CORRUPT);
    memcpy(header + QM__AT_DATA_LEN, &length, sizeof length);
    CHECK_FAILS(qm__head_edit(fds[0], header, longer, NULL,
                              qm__deadline_in(10 * QM_MS), &head, &err),
                QM_ERROR_TIMEOUT);
    close(fds[1]);
    CHECK_FAILS(qm__head_edit(fds[0], header, longer, NULL, SOON, &head, &err),
                QM_ERROR_IO);
    length = 1200 * 1024; /* it is refused before it is read */
    memcpy(header + QM__AT_DATA_LEN, &length, sizeof length);
    CHECK_FAILS(qm__head_edit(fds[0], header, longer, NULL, SOON, &head, &err),
                QM_ERROR_UNSUPPORTED);
    close(fds[0]);
}

#define DOMAIN(name, disk)                                                     \
    "<domain type=\"kvm\"><name>" name "</name>"                               \
    "<uuid>aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee</uuid><memory>1024</memory>"   \
    "<devices>" disk "</devices></domain>"
#define OWN                                                                    \
    "<driver name=\"qemu\" cache=\"none\"/><auth username=\"u\"/>"             \
    "<source protocol=\"iscsi\" name=\"iqn.2026-01.org.example:a/1\">"         \
    "<host name=\"192.0.2.1\"/></source>"
#define HEAD "<disk type=\"network\"><target dev=\"vda\"/>"

static void
a_guest_leaves(void **state)
{
    static const char own[] = DOMAIN("new", HEAD OWN "</disk>");
    static const char saved[] =
        DOMAIN("old", HEAD "<driver name=\"qemu\" error_policy=\"stop\"/>"
                           "<source protocol=\"nbd\"><host socket=\"/s\"/>"
                           "</source><serial>1</serial></disk>");
    static const char other[] =
        DOMAIN("old", "<disk type=\"file\"><target dev=\"vdb\"/></disk>");
    g_autofree char *xml = NULL, *none = NULL;

    CHECK_OK(qm__domxml_leave(saved, own, &xml, &err));
    assert_string_equal(g_strchomp(xml),
                        DOMAIN("old", HEAD "<serial>1</serial>" OWN "</disk>"));
    CHECK_FAILS(qm__domxml_leave(other, own, &none, &err), QM_ERROR_MISMATCH);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(xml_is_changed),
        cmocka_unit_test(a_broken_head),
        cmocka_unit_test(a_guest_leaves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
