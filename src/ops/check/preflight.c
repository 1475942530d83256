/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds errors before anything is written, rather than at the first failover.
 * The checks only read, on a nexus that never registers.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "attached-disks.h"
#include "base/share-files.h"
#include "base/units.h"
#include "base/url.h"
#include "preflight.h"
#include "domain/domxml-text.h"
#include "image/room.h"
#include "storage/scsi/lun.h"
#include "ops/lookup/vault-access.h"
#include "storage/scsi/reservation.h"
#include "virt/vm.h"
#include "vault/vault-storage.h"

#define MIN_DISK UINT64_C(1048576) /* bytes */

const char *
qm__disk_result_name(qm_disk_result result)
{
    static const char *const names[] = {"checked", "unreachable", "skipped"};

    return names[result];
}

bool
qm__op_load_xml(const qm_op_context *ctx, const char *file, char **ret_xml,
                qm_domxml **ret_dom, GError **error)
{
    g_autofree char *data = NULL, *xml = NULL;
    bool piped = ctx != NULL && strcmp(file, "-") == 0;
    gsize length;

    if (piped && ctx->input != NULL) {
        data = g_strdup(ctx->input);
        length = strlen(data);
    } else if (piped && ctx->callbacks != NULL &&
               ctx->callbacks->read_input != NULL) {
        if (!ctx->callbacks->read_input(ctx->opaque, QM_XML_FILE_MAX, &data,
                                        &length, error))
            return false;
    } else if (!qm__file_load(file, &data, &length, error)) {
        return qm__fail_prefixed(error, "cannot read the domain XML: ");
    }
    if (length > QM_XML_FILE_MAX)
        return qm__fail(error, QM_ERROR_INVALID,
                        "%s: larger than %d KiB: that is no domain XML", file,
                        QM_XML_MAX / 1024);
    if (!qm__domxml_decode(data, length, &xml, error) ||
        !qm__domxml_parse(xml, ret_dom, error))
        return qm__fail_prefixed(error, "%s: ", file);
    *ret_xml = g_steal_pointer(&xml);
    return true;
}

static bool
open_lun(const qm_op_context *ctx, const qm_url *url, qm_lun **ret,
         GError **error)
{
    qm_lun_params params = {.url = url, .nexus = QM_NEXUS_READER};
    g_autoptr(qm_secret_text) secret = NULL;

    if (!qm__chap_secret(ctx, url, NULL, false, &secret, error))
        return false;
    params.chap_secret = secret;
    return qm__lun_open(&params, qm__op_deadline(ctx), ret, error);
}

/* Nothing answered: it may still be reachable from the cluster's nodes. */
static bool
is_unreachable(const GError *e)
{
    return e->domain == QM_ERROR &&
           (e->code == QM_ERROR_IO || e->code == QM_ERROR_TIMEOUT ||
            e->code == QM_ERROR_LOST);
}

static bool
check_geometry(const qm_lun_info *info, GError **error)
{
    if (info->block_size < 512 || info->block_size > 4096 ||
        (info->block_size & (info->block_size - 1)) != 0)
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "blocks of %u bytes; quickmig serves 512 to 4096",
                        info->block_size);
    if (info->size < MIN_DISK)
        return qm__fail(error, QM_ERROR_INVALID,
                        "only %" G_GUINT64_FORMAT
                        " bytes: is it the right LUN?",
                        info->size);
    return true;
}

static bool
check_disk(const qm_op_context *ctx, unsigned flags, qm_disk_check *check,
           const qm_url *vault, GError **error)
{
    const qm_disk *disk = check->disk;
    g_autoptr(qm_lun) lun = NULL;
    g_autoptr(GError) e = NULL;

    if (qm__url_same_lun(disk->url, vault))
        return qm__fail(
            error, QM_ERROR_INVALID,
            "it is the vault's LUN: a vault needs a LUN of its own");
    if ((flags & QM_PREFLIGHT_SKIP) || disk->read_only) {
        check->result = QM_DISK_SKIPPED;
        return true;
    }
    if (!open_lun(ctx, disk->url, &lun, &e)) {
        if (!is_unreachable(e))
            return qm__propagate(error, &e);
        check->result = QM_DISK_UNREACHABLE;
        check->why = g_strdup(e->message);
        return true;
    }
    check->result = QM_DISK_CHECKED;
    check->size = qm__lun_info(lun)->size;
    if (!check_geometry(qm__lun_info(lun), error))
        return false;
    if (qm__pr_check_usable(lun, qm__op_deadline(ctx), &check->keys,
                            &check->held, &e))
        return true;
    check->unfenced = (flags & QM_PREFLIGHT_UNFENCED) &&
                      g_error_matches(e, QM_ERROR, QM_ERROR_UNSUPPORTED);
    if (check->unfenced) {
        qm__op_warn(ctx,
                    "disk %s UNFENCED: its target does not support "
                    "reservations: only fencing blocks a failed node's writes",
                    disk->target);
        return true;
    }
    return qm__propagate(error, &e);
}

static void
free_check(gpointer p)
{
    qm_disk_check *check = p;

    g_free(check->why);
    g_free(check);
}

bool
qm__preflight_disks(const qm_op_context *ctx, unsigned flags,
                    const qm_domxml *dom, const qm_url *vault,
                    GPtrArray **ret_checks, GError **error)
{
    g_autoptr(GPtrArray) checks = g_ptr_array_new_with_free_func(free_check);

    if (!qm__attached_disks_check_vault(dom, vault, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, dom->disks) {
        qm_disk_check *check = g_new0(qm_disk_check, 1);

        check->disk = disk;
        g_ptr_array_add(checks, check);
        if (!check_disk(ctx, flags, check, vault, error))
            return qm__fail_prefixed(
                error, "disk %s (%s, LUN %d): ", check->disk->target,
                check->disk->url->iqn, check->disk->url->lun);
    }
    *ret_checks = g_steal_pointer(&checks);
    return true;
}

/* It is moved, too, but stands still for longer.  @has: bytes; @before: of them
 * for other things. */
static char *
live_warning(const qm_domxml *dom, uint64_t has, uint64_t before)
{
    uint64_t needed = qm__room_to_move_live(dom->memory) + before;
    g_autofree char *wants = qm__bytes(needed);

    if (has >= needed)
        return NULL;
    return g_strdup_printf(
        "%s will not be moved live, but with a longer pause: "
        "for live moves its vault needs %s (%" PRIu64 " bytes)",
        dom->name, wants, needed);
}

static bool
check_size(const qm_domxml *dom, const qm_url *vault, uint64_t size,
           char **ret_warning, GError **error)
{
    uint64_t needed = qm__room_to_save(dom->memory) + QM_ROOM_BEFORE;
    g_autofree char *has = qm__bytes(size), *memory = qm__bytes(dom->memory),
                    *wants = qm__bytes(needed);

    if (size >= needed) {
        *ret_warning = live_warning(dom, size, QM_ROOM_BEFORE);
        return true;
    }
    return qm__fail(error, QM_ERROR_NO_SPACE,
                    "vault %s has %s; %s with %s of memory needs at least %s "
                    "(%" G_GUINT64_FORMAT " bytes): make the LUN larger",
                    vault->text, has, dom->name, memory, wants, needed);
}

static char *
free_space_warning(const qm_domxml *dom, const qm_url *vault,
                   uint64_t free_bytes)
{
    uint64_t needed = qm__room_to_save(dom->memory);
    g_autofree char *has = qm__bytes(free_bytes), *wants = qm__bytes(needed);

    if (free_bytes >= needed)
        return live_warning(dom, free_bytes, 0);
    return g_strdup_printf(
        "%s has %s free; saving %s needs %s: a save would fail: moves "
        "would leave the guest where it is, and a stop would shut it down",
        vault->text, has, dom->name, wants);
}

unsigned
qm__preflight_flags(const qm_params *params, bool saved)
{
    return (params->allow_unfenced ? QM_PREFLIGHT_UNFENCED : 0) |
           (!qm__params_transport(params)->uses_image ? QM_PREFLIGHT_DIRECT
                                                      : 0) |
           (saved || qm__params_need_image(params) ? 0 : QM_PREFLIGHT_NO_IMAGE);
}

bool
qm__preflight_size(const qm_op_context *ctx, unsigned flags,
                   const qm_domxml *dom, const qm_url *vault,
                   char **ret_warning, GError **error)
{
    g_auto(qm_vault_login) login = {0};
    qm_vault_space space;

    *ret_warning = NULL;
    if (flags & (QM_PREFLIGHT_SKIP | QM_PREFLIGHT_NO_IMAGE))
        return true;
    if (!qm__vault_login_url(ctx, vault, NULL, 0, &login, error) ||
        !qm__vault_inspect(&login.params, qm__op_deadline(ctx), &space, error))
        return qm__fail_prefixed(error, "vault %s: ", vault->text);
    if ((flags & QM_PREFLIGHT_DIRECT) &&
        space.bytes >= qm__room_to_save(dom->memory) + QM_ROOM_BEFORE)
        return true;
    if (space.dedicated)
        return check_size(dom, vault, space.bytes, ret_warning, error);
    *ret_warning = free_space_warning(dom, vault, space.bytes);
    return true;
}
