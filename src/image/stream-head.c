/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Behind libvirt's header stands the domain XML with its NUL, then, if the
 * header says where, a cookie of libvirt's own, then zeros.  Invariant: the
 * cookie stays as it is, and the header's lengths are right.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "domain/domxml-text.h"
#include "domain/domxml.h"
#include "stream-head.h"
#include "stream-internal.h"

#define AT_COOKIE 32               /* 32 bits, native order; 0: none */
#define HEAD_MOST (2 * QM_XML_MAX) /* libvirt adds to what it was given */

static bool
read_all(int fd, uint8_t *data, size_t length, int64_t deadline, GError **error)
{
    size_t have = 0;

    while (have < length) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        ssize_t n = read(fd, data + have, length - have);

        if (n > 0) {
            have += (size_t) n;
        } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
            return qm__fail(error, QM_ERROR_IO,
                            "libvirt ended its stream within the domain XML");
        } else if (qm__passed(deadline)) {
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "libvirt did not write the domain XML in time");
        } else {
            (void) poll(&p, 1, qm__remaining_ms(deadline));
        }
    }
    return true;
}

static uint32_t
get(const uint8_t *header, size_t at)
{
    uint32_t value;

    memcpy(&value, header + at, sizeof value);
    return value;
}

static void
put(GByteArray *head, size_t at, size_t value)
{
    uint32_t number = (uint32_t) value;

    memcpy(head->data + at, &number, sizeof number);
}

bool
qm__head_edit(int fd, const uint8_t *header, qm_head_edit edit, void *opaque,
              int64_t deadline, GByteArray **ret_head, GError **error)
{
    uint32_t length = get(header, QM__AT_DATA_LEN);
    uint32_t cookie = get(header, AT_COOKIE);
    uint32_t end = cookie != 0 ? cookie : length; /* of the XML */
    g_autoptr(GByteArray) head = NULL;
    g_autofree uint8_t *data = NULL;
    g_autofree char *xml = NULL;
    size_t size;

    if (length == 0 || end > length)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "libvirt's stream does not begin with a domain XML");
    if (length > HEAD_MOST)
        return qm__xml_check_size(length, error);
    data = g_malloc(length + 1);
    data[length] = '\0';
    if (!read_all(fd, data, length, deadline, error) ||
        !edit(opaque, (const char *) data, &xml, error))
        return false;
    size = strlen(xml) + 1;
    if (!qm__xml_check_size(size - 1, error))
        return false;
    head = g_byte_array_new();
    g_byte_array_append(head, header, QM_SAVE_HEADER);
    g_byte_array_append(head, (const uint8_t *) xml, (guint) size);
    g_byte_array_append(head, data + end, length - end);
    put(head, QM__AT_DATA_LEN, size + length - end);
    if (cookie != 0)
        put(head, AT_COOKIE, size);
    *ret_head = g_steal_pointer(&head);
    return true;
}

bool
qm__head_add_magic(int fd, GByteArray *head, int64_t deadline, GError **error)
{
    uint8_t magic[2]; /* gzip's is no longer */

    if (!read_all(fd, magic, sizeof magic, deadline, error))
        return false;
    g_byte_array_append(head, magic, sizeof magic);
    return true;
}
