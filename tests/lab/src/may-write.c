/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * may-write URL INITIATOR NODE-ID: could any session of that node write to the
 * LUN?  Prints why.  Exit code 0: yes, 1: no, 2: the target did not say.
 *
 * A write from a new session proves little: every reservation refuses it, even
 * the node's own.  The node's old sessions are locked out only if, in addition,
 * none of its keys is registered.  Shares no code with what it checks.
 */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <iscsi/iscsi.h>
#include <iscsi/scsi-lowlevel.h>

#define KEY_MAGIC 0x514DU /* a key is: magic, node id, 32 random bits */
#define TIMEOUT   60      /* seconds */

static struct iscsi_context *iscsi;
static int lun;

static struct scsi_task *
good(struct scsi_task *task, int min_size, const char *command)
{
    if (task == NULL || task->status != SCSI_STATUS_GOOD ||
        task->datain.size < min_size)
        errx(2, "%s: %s", command, iscsi_get_error(iscsi));
    return task;
}

static bool
has_registration(uint32_t node)
{
    struct scsi_task *task =
        good(iscsi_persistent_reserve_in_sync(
                 iscsi, lun, SCSI_PERSISTENT_RESERVE_READ_KEYS, 4096),
             8, "READ KEYS");
    const unsigned char *keys = task->datain.data + 8;
    uint32_t length = scsi_get_uint32(task->datain.data + 4);

    if (length > (uint32_t) task->datain.size - 8)
        errx(2, "READ KEYS: the list is truncated");
    for (uint32_t at = 0; at + 8 <= length; at += 8) {
        uint32_t owner = scsi_get_uint32(keys + at);

        if (owner >> 16 != KEY_MAGIC)
            errx(2, "a key has the unknown owner %#" PRIx32, owner);
        if ((owner & 0xFFFF) == node)
            return true;
    }
    return false;
}

/* Rewrites the last block with its own content. */
static bool
accepts_unregistered_write(void)
{
    struct scsi_task *task =
        good(iscsi_readcapacity10_sync(iscsi, lun, 0, 0), 8, "READ CAPACITY");
    uint32_t last = scsi_get_uint32(task->datain.data);
    int size = (int) scsi_get_uint32(task->datain.data + 4);

    task = good(iscsi_read10_sync(iscsi, lun, last, size, size, 0, 0, 0, 0, 0),
                size, "READ");
    task = iscsi_write10_sync(iscsi, lun, last, task->datain.data, size, size,
                              0, 0, 0, 0, 0);
    if (task != NULL && task->status == SCSI_STATUS_RESERVATION_CONFLICT)
        return false;
    good(task, 0, "WRITE");
    return true;
}

int
main(int argc, char **argv)
{
    struct iscsi_url *url;
    const char *why = NULL;

    if (argc != 4 || atoi(argv[3]) <= 0)
        errx(2, "usage: may-write URL INITIATOR NODE-ID");
    iscsi = iscsi_create_context(argv[2]);
    if (iscsi == NULL)
        errx(2, "no iSCSI context for %s", argv[2]);
    iscsi_set_noautoreconnect(iscsi, 1);
    url = iscsi_parse_full_url(iscsi, argv[1]);
    if (url == NULL || iscsi_set_timeout(iscsi, TIMEOUT) != 0 ||
        iscsi_set_session_type(iscsi, ISCSI_SESSION_NORMAL) != 0 ||
        iscsi_full_connect_sync(iscsi, url->portal, url->lun) != 0)
        errx(2, "%s: %s", argv[1], iscsi_get_error(iscsi));
    lun = url->lun;
    if (has_registration((uint32_t) atoi(argv[3])))
        why = "its key is registered";
    else if (accepts_unregistered_write())
        why = "the LUN is not reserved";
    (void) iscsi_logout_sync(iscsi); /* we have the answer */
    if (why != NULL)
        printf("node %s may write: %s\n", argv[3], why);
    return why != NULL ? 0 : 1;
}
