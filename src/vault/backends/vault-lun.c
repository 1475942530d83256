/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault on a LUN of its own, by iSCSI or attached by the host.  Reading needs
 * no right, and over iSCSI takes a nexus of its own; writing needs the
 * reservation, which acquire takes on the one writer's nexus of this node. From
 * then on everything goes through that nexus, so that what is read is what the
 * holder sees.  A write has reached the medium when it returns.
 */
#include "config.h"
#include <string.h>
#include "base/secret.h"
#include "storage/iscsi/portals.h"
#include "storage/scsi/reservation.h"
#include "base/patience.h"
#include "base/timeouts.h"
#include "vault-lun-internal.h"

#define KIB        UINT64_C(1024)
#define MIB        (1024 * KIB)
#define VERIFY_MAX 3 /* resets by others that one call puts up with */
/* One attempt, of which there are as many as the caller has time for: */
#define CONNECT_LIMIT (3 * QM_S)
#define LOGIN_LIMIT   (15 * QM_S)
#define READ_LIMIT    (10 * QM_S)
#define ACQUIRE_LIMIT (30 * QM_S) /* a LUN RESET waits for slow writes */
/* The target's portals: */
#define LEARN_ANEW  (24 * 3600 * QM_S)
#define LEARN_LIMIT (2 * QM_S)

/* Where an area begins, and how far its copies are apart. */
static const struct {
    uint64_t offset;
    uint32_t step; /* bytes */
    unsigned copies;
} areas[QM_AREA_COUNT] = {
    [QM_AREA_SUPERBLOCK] = {0, 4096, 1},
    [QM_AREA_RECORD] = {64 * KIB, 4096, 2},
    [QM_AREA_HISTORY] = {128 * KIB, QM_HISTORY_SIZE, QM_HISTORY_SLOTS},
    [QM_AREA_FINGERPRINT] = {640 * KIB, QM_PART_FINGERPRINT_MAX, 2},
    [QM_AREA_DISKS] = {768 * KIB, QM_DISKS_SIZE, 1},
    [QM_AREA_SOURCES] = {832 * KIB, QM_PART_SOURCES_MAX, 2},
    [QM_AREA_SECRET] = {960 * KIB, QM_PART_SECRET_MAX, 2},
    [QM_AREA_XML] = {MIB, QM_XML_MAX, 2},
    [QM_AREA_NVRAM] = {2 * MIB, QM_PART_NVRAM_MAX, 2},
    [QM_AREA_TPM] = {3584 * KIB, QM_PART_TPM_MAX, 2},
};

/* --- sessions ------------------------------------------------------------ */

bool
lun_set_lost(GError **error)
{
    return qm__fail(error, QM_ERROR_LOST, "the session to the vault was lost");
}

static bool
log_in(lun_backend *b, qm_nexus nexus, int64_t connect_limit, int64_t deadline,
       qm_lun **ret_lun, GError **error)
{
    qm_lun_params params = {
        .url = b->url,
        .initiator = b->initiator,
        .chap_secret = b->secret,
        .nexus = nexus,
        .node_id = b->node_id,
        .bulk_writes = nexus == QM_NEXUS_WRITER,
        .reads_only = nexus == QM_NEXUS_READER,
        .connect_limit = connect_limit,
    };

    return qm__lun_open(&params, deadline, ret_lun, error);
}

static int64_t
within(int64_t limit, int64_t deadline)
{
    return MIN(qm__deadline_in(limit), deadline);
}

/* The vault has been open: its address is right, and whatever keeps us out now
 * will pass. */
static bool
log_in_again(lun_backend *b, qm_nexus nexus, int64_t deadline, qm_lun **ret_lun,
             GError **error)
{
    qm_patience patience = {.known = true, .until = deadline};

    for (;;) {
        GError *why = NULL;

        if (log_in(b, nexus, CONNECT_LIMIT, within(LOGIN_LIMIT, deadline),
                   ret_lun, &why))
            return true;
        /* Busy: another process of this node writes to it at the moment. */
        if ((!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) ||
             qm__passed(deadline)) &&
            !qm__patience_again(&patience, why)) {
            g_propagate_error(error, why);
            return false;
        }
        g_error_free(why);
    }
}

static void
drop_writer(lun_backend *b)
{
    qm_lun *writer = g_steal_pointer(&b->writer);

    b->base.key = 0;
    b->doubt = false;
    if (b->on == writer)
        b->on = NULL;
    qm__lun_drop(writer);
}

bool
lun_fresh_reader(lun_backend *b, GError **error)
{
    qm_lun *lun;

    if (!qm__lun_lost(b->reader))
        return true;
    if (!log_in_again(b, QM_NEXUS_READER, b->deadline, &lun, error))
        return false;
    if (b->on == b->reader)
        b->on = NULL;
    qm__lun_drop(b->reader);
    b->reader = lun;
    return true;
}

static void
lun_close(qm_backend *base)
{
    lun_backend *b = from_base(base);

    lun_narrow(b);
    qm__lun_close(b->writer); /* the reservation stays */
    qm__lun_close(b->reader);
    qm__secret_free(b->secret);
    g_free(b->initiator);
    g_free(b);
}

static bool
check_geometry(const qm_lun_info *info, GError **error)
{
    if (info->block_size > BLOCK_MAX)
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "blocks of %u bytes; a vault needs 512 to %u",
                        info->block_size, BLOCK_MAX);
    if (info->size <= AT_IMAGE)
        return qm__fail(error, QM_ERROR_INVALID,
                        "a LUN of %" G_GUINT64_FORMAT
                        " bytes is too small for a vault",
                        info->size);
    return true;
}

static bool
lun_open(const qm_url *url, const qm_vault_params *params, int64_t deadline,
         qm_backend **ret, GError **error)
{
    lun_backend *b = g_new0(lun_backend, 1);

    b->base.ops = &qm__vault_lun_ops;
    b->url = url;
    b->initiator = g_strdup(params->initiator);
    b->secret = g_strdup(params->chap_secret);
    b->node_id = params->node_id;
    b->open_lane = qm__lun_open;
    b->deadline = deadline;
    if (!log_in(b, QM_NEXUS_READER, 0, deadline, &b->reader, error) ||
        !check_geometry(qm__lun_info(b->reader), error)) {
        lun_close(&b->base);
        return false;
    }
    /* For the day on which the portal that was named is down. */
    if (url->iqn != NULL)
        (void) qm__portals_learn(url, params->initiator, LEARN_ANEW,
                                 within(LEARN_LIMIT, deadline));
    *ret = &b->base;
    return true;
}

static void
lun_set_deadline(qm_backend *base, int64_t deadline)
{
    from_base(base)->deadline = deadline;
}

/* Somebody reset the LUN, or took it: only the reservation tells which. */
static bool
holds_still(lun_backend *b, GError **error)
{
    b->doubt = !qm__pr_verify(b->writer, b->base.key, b->deadline, error);
    return !b->doubt;
}

/* --- areas --------------------------------------------------------------- */

/* A range of an area, and the whole blocks around it. */
typedef struct {
    uint64_t offset; /* bytes, of the range */
    size_t length;
    uint64_t start; /* bytes, of the blocks */
    size_t span;
} range;

static bool
find_range(const qm_lun *lun, qm_area area, unsigned copy, size_t length,
           range *r, GError **error)
{
    uint32_t block = qm__lun_info(lun)->block_size;
    /* The ring of the history may be read as one. */
    uint64_t room = area == QM_AREA_HISTORY
                        ? (uint64_t) QM_HISTORY_SIZE * QM_HISTORY_SLOTS
                        : areas[area].step;
    uint64_t within =
        area == QM_AREA_HISTORY ? (uint64_t) copy * QM_HISTORY_SIZE : 0;

    if (copy >= areas[area].copies || length == 0 || length > room - within)
        return qm__fail(error, QM_ERROR_INTERNAL,
                        "area %d, copy %u, %zu bytes: out of range", area, copy,
                        length);
    r->offset = areas[area].offset + (uint64_t) copy * areas[area].step;
    r->length = length;
    r->start = r->offset - r->offset % block;
    r->span = (r->offset + length + block - 1) / block * block - r->start;
    return true;
}

static bool
read_range(qm_lun *lun, const range *r, int64_t deadline, void *buf,
           GError **error)
{
    g_autofree uint8_t *whole = NULL;

    if (r->span == r->length)
        return qm__lun_read(lun, r->start, buf, r->length, deadline, error);
    whole = g_malloc(r->span);
    if (!qm__lun_read(lun, r->start, whole, r->span, deadline, error))
        return false;
    memcpy(buf, whole + (r->offset - r->start), r->length);
    return true;
}

/* What the range shares its first and last block with stays as it is. */
static bool
write_range(qm_lun *lun, const range *r, int64_t deadline, const void *buf,
            GError **error)
{
    uint32_t block = qm__lun_info(lun)->block_size;
    size_t lead = r->offset - r->start;
    size_t last = r->span - block;
    g_autofree uint8_t *whole = NULL;

    if (r->span == r->length)
        return qm__lun_write(lun, r->start, buf, r->length, deadline, error);
    whole = g_malloc(r->span);
    if ((lead > 0 &&
         !qm__lun_read(lun, r->start, whole, block, deadline, error)) ||
        (lead + r->length < r->span && (lead == 0 || last > 0) &&
         !qm__lun_read(lun, r->start + last, whole + last, block, deadline,
                       error)))
        return false;
    memcpy(whole + lead, buf, r->length);
    return qm__lun_write(lun, r->start, whole, r->span, deadline, error);
}

/* A reset by another initiator may have swallowed the command without an
 * answer: half the time for each try. */
static bool
read_by_reader(lun_backend *b, const range *r, void *buf, GError **error)
{
    for (;;) {
        int64_t half = qm__remaining(b->deadline) / 2;
        g_autoptr(GError) why = NULL;

        if (!lun_fresh_reader(b, error))
            return false;
        if (read_range(b->reader, r, within(MIN(half, READ_LIMIT), b->deadline),
                       buf, &why))
            return true;
        if (!qm__lun_lost(b->reader) || half < QM_MS)
            return qm__propagate(error, &why);
    }
}

/* Does @once through the writer.  A conflict that turns out to be somebody's
 * reset, while we are still the holder, is no reason to fail. */
static bool
by_writer(lun_backend *b, const range *r, void *buf,
          bool (*once)(lun_backend *, const range *, void *, GError **),
          GError **error)
{
    for (int i = 1;; i++) {
        g_autoptr(GError) why = NULL;

        if (b->doubt && !holds_still(b, error))
            return false;
        if (once(b, r, buf, &why))
            return true;
        b->doubt = g_error_matches(why, QM_ERROR, QM_ERROR_CONFLICT);
        if (!b->doubt || i == VERIFY_MAX)
            return qm__propagate(error, &why);
    }
}

static bool
read_once(lun_backend *b, const range *r, void *buf, GError **error)
{
    return read_range(b->writer, r, b->deadline, buf, error);
}

static bool
write_once(lun_backend *b, const range *r, void *buf, GError **error)
{
    return write_range(b->writer, r, b->deadline, buf, error) &&
           qm__lun_flush(b->writer, b->deadline, error);
}

bool
lun_has_writer(const lun_backend *b)
{
    return b->writer != NULL && !qm__lun_lost(b->writer);
}

static bool
lun_read(qm_backend *base, qm_area area, unsigned copy, void *buf,
         size_t length, GError **error)
{
    lun_backend *b = from_base(base);
    range r;

    if (!find_range(b->reader, area, copy, length, &r, error))
        return false;
    return lun_has_writer(b) ? by_writer(b, &r, buf, read_once, error)
                             : read_by_reader(b, &r, buf, error);
}

static bool
lun_write(qm_backend *base, qm_area area, unsigned copy, const void *buf,
          size_t length, GError **error)
{
    lun_backend *b = from_base(base);
    range r;

    return qm__backend_may_write(b->base.key != 0, error) &&
           find_range(b->writer, area, copy, length, &r, error) &&
           by_writer(b, &r, (void *) buf, write_once, error);
}

static bool
lun_read_image(qm_backend *base, uint64_t offset, void *buf, size_t length,
               GError **error)
{
    lun_backend *b = from_base(base);
    range r = {AT_IMAGE + offset, length, AT_IMAGE + offset, length};

    return lun_has_writer(b) ? by_writer(b, &r, buf, read_once, error)
                             : read_by_reader(b, &r, buf, error);
}

/* A LUN that cannot unmap may still be thin: writing zeros over zeros would
 * fill its pool. */
static bool
erase_once(lun_backend *b, const range *r, void *unused, GError **error)
{
    if (!qm__lun_info(b->writer)->thin.zero) {
        g_autofree uint8_t *old = g_malloc(r->span);

        if (!read_once(b, r, old, error))
            return false;
        if (old[0] == 0 && memcmp(old, old + 1, r->span - 1) == 0)
            return true;
    }
    return qm__lun_zero(b->writer, r->start, r->span, false, b->deadline,
                        error) &&
           qm__lun_flush(b->writer, b->deadline, error);
}

static bool
lun_erase_image(qm_backend *base, uint64_t offset, size_t length,
                GError **error)
{
    range r = {AT_IMAGE + offset, length, AT_IMAGE + offset, length};

    return qm__backend_may_write(base->key != 0, error) &&
           by_writer(from_base(base), &r, NULL, erase_once, error);
}

/* --- the right to write -------------------------------------------------- */

/* Steps 1 to 7 of doc/internals/protocol.md, "Acquire", on a new session.  What
 * was read last counts only if that session was there until then. */
static bool
acquire_anew(lun_backend *b, bool (*check)(void *, GError **), void *opaque,
             int64_t deadline, GError **error)
{
    drop_writer(b);
    if (!log_in_again(b, QM_NEXUS_WRITER, deadline, &b->writer, error))
        return false;
    b->deadline = within(ACQUIRE_LIMIT, deadline);
    if (!qm__pr_acquire(b->writer, b->node_id, check, opaque, b->deadline,
                        &b->base.key, error) ||
        !check(opaque, error))
        return false;
    return lun_has_writer(b) || lun_set_lost(error);
}

static bool
lun_acquire(qm_backend *base, bool (*check)(void *, GError **), void *opaque,
            int64_t deadline, GError **error)
{
    lun_backend *b = from_base(base);

    bool ok;

    b->deadline = deadline;
    if (b->base.key != 0 && !qm__lun_lost(b->writer) && holds_still(b, NULL))
        return check(opaque, error);
    ok = acquire_anew(b, check, opaque, deadline, error);
    b->deadline = deadline;
    if (!ok)
        drop_writer(b); /* a session that has no right has no business either */
    return ok;
}

static bool
lun_acquired(qm_backend *base)
{
    lun_backend *b = from_base(base);

    return b->base.key != 0 && !b->doubt && !qm__lun_lost(b->writer);
}

static bool
lun_holder(qm_backend *base, uint64_t *ret_key, GError **error)
{
    lun_backend *b = from_base(base);
    qm_lun *lun = lun_has_writer(b) ? b->writer : NULL;
    g_auto(qm_pr_state) state = {0};

    if (lun == NULL) {
        if (!lun_fresh_reader(b, error))
            return false;
        lun = b->reader;
    }
    if (!qm__pr_read(lun, b->deadline, &state, error))
        return false;
    *ret_key = state.holder;
    return true;
}

static bool
lun_inspect(const qm_url *url, const qm_vault_params *params, int64_t deadline,
            qm_vault_space *ret, GError **error)
{
    qm_lun_params login = {.url = url,
                           .nexus = QM_NEXUS_READER,
                           .initiator = params->initiator,
                           .chap_secret = params->chap_secret};
    g_autoptr(qm_lun) lun = NULL;
    uint32_t keys;
    bool held;

    if (!qm__lun_open(&login, deadline, &lun, error) ||
        !qm__pr_check_usable(lun, deadline, &keys, &held, error))
        return false;
    *ret = (qm_vault_space){.bytes = qm__lun_info(lun)->size,
                            .dedicated = true,
                            .read_only = qm__lun_info(lun)->read_only};
    return true;
}

static bool
lun_release(const qm_url *url, const qm_vault_params *params, int64_t deadline,
            GError **error)
{
    qm_lun_params login = {.url = url,
                           .nexus = QM_NEXUS_WRITER,
                           .initiator = params->initiator,
                           .chap_secret = params->chap_secret,
                           .node_id = params->node_id};

    return qm__pr_give_up(&login, deadline, error);
}

static char *
lun_describe_login(const qm_url *url)
{
    return g_strdup_printf("CHAP secret of user %s for %s", url->user,
                           url->iqn);
}

static char *
lun_server(const qm_url *url)
{
    return g_strdup(url->portal); /* NULL for a device */
}

const qm_backend_ops qm__vault_lun_ops = {
    .describe_login = lun_describe_login,
    .server = lun_server,
    .inspect = lun_inspect,
    .release = lun_release,
    .open = lun_open,
    .close = lun_close,
    .read = lun_read,
    .write = lun_write,
    .acquire = lun_acquire,
    .acquired = lun_acquired,
    .holder = lun_holder,
    .image = lun_image,
    .read_image = lun_read_image,
    .erase_image = lun_erase_image,
    .room = lun_room,
    .set_deadline = lun_set_deadline,
};
