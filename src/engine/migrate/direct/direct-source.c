/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Direct migration on the source: libvirt sends the memory from QEMU to QEMU,
 * and leaves the destination paused.  Once libvirt has ended the QEMU here, the
 * commit lets the destination take over.
 *
 * Invariant: nothing is rolled back while libvirt may still complete the
 * migration, and nothing is committed if it may have resumed the guest here.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/bounded.h"
#include "base/crash.h"
#include "base/fail.h"
#include "base/urgent.h"
#include "domain/edit/netmap.h"
#include "domain/edit/tpm.h"
#include "engine/give-way.h"
#include "engine/state/copy-scheduler.h"
#include "virt/qemu-log.h"
#include "virt/ssh-tunnel.h"
#include "engine/access/file/file-owners.h"
#include "engine/definition/disk-sources.h"
#include "switchover.h"
#include "engine/firmware/firmware.h"
#include "virt/virt-migrate.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/migrate/transport.h"
#include "engine/definition/hotplug/disk-move.h"

#define CONNECT_AT_MOST (10 * QM_S)
#define LOOK_EVERY      (50 * QM_MS)
#define AROUND_EVERY    (200 * QM_MS) /* at the membership and the firmware */
#define ABORT_EVERY     (200 * QM_MS)
#define QUIET           (500 * QM_MS) /* no polling at the start of the pause */
#define SILENT          (15 * QM_S)   /* the destination, or the stream */
#define CALL_ENDS       (5 * QM_S)    /* after the commit */
#define BEGUN           (1 << 20) /* bytes; less may still be in local buffers */
/* A few more short passes cost less than sending their pages during the pause.
 */
#define FIRST_PAUSE_MS 3

static const struct {
    const char *label;  /* for the log */
    const char *advice; /* if no memory arrives */
} wires[] = {
    [QM_WIRE_CLEAR] = {", unencrypted", "ports 49152 to 49215 must be open"},
    [QM_WIRE_TLS] = {", with TLS",
                     "QEMU's TLS needs certificates in /etc/pki/qemu and ports "
                     "49152 to 49215 on both nodes; qemu+ssh needs neither, as "
                     "root and without SELinux"},
    [QM_WIRE_SSH] = {", through SSH", QM_TUNNEL_NEEDS},
};

struct qm_link {
    uint8_t uuid[QM_UUID_LEN];
    virConnectPtr here, there;
    virDomainPtr domain;
    char *xml;         /* of the running domain */
    uint64_t resident; /* bytes of its memory; only with TLS */
    bool has_zstd;     /* both libvirts know it */
    bool watched;      /* the close callback is registered */
    qm_wire wire;
    qm_tunnel *tunnel; /* with QM_WIRE_SSH */
    qm_migrate_options options;
    char *address, *xml_there; /* for options */
    qm_virt_migration *call;
    int64_t end; /* of the action */
};

/* --- the connections ----------------------------------------------------- */

static void
clear_link(void *data)
{
    qm_link *link = data;

    qm__virt_migration_free(link->call);
    qm__tunnel_free(link->tunnel);
    g_clear_pointer(&link->domain, virDomainFree);
    g_clear_pointer(&link->here, virConnectClose);
    g_clear_pointer(&link->there, virConnectClose);
    qm__secret_free(link->xml);
    qm__secret_free(link->xml_there);
    g_free(link->address);
}

/* libvirt calls this before it reports the broken connection to the migration,
 * which then resumes the guest here. */
static void
on_close(virConnectPtr conn, int reason, void *uuid)
{
    qm__switchover_doubt(uuid);
}

static bool
close_link(void *data, GError **error)
{
    qm_link *link = data;

    if (link->watched)
        (void) virConnectUnregisterCloseCallback(link->there, on_close);
    clear_link(link);
    memset(link, 0, sizeof *link);
    return true;
}

/* Closing waits for the other end. */
void
qm__link_free(qm_link *link)
{
    qm_migrate_state state = {0};
    int64_t until = qm__deadline_in(CALL_ENDS);

    if (link == NULL)
        return;
    until = MIN(until, link->end);
    if (link->call != NULL) /* its end may have been seen already */
        qm__virt_migration_wait(link->call, qm__now(), &state);
    while (link->call != NULL && !state.done && !qm__passed(until))
        qm__virt_migration_wait(link->call, until, &state);
    qm__tunnel_stop(link->tunnel);
    (void) qm__bounded("closing", close_link, link, clear_link,
                       qm__deadline_in(QM_S), NULL);
    g_atomic_rc_box_release_full(link, clear_link);
}

/* libvirt itself reports any other error at once. */
static bool
check_ports(const qm_link *link, GError **error)
{
    g_autoptr(GError) why = NULL;

    return link->wire == QM_WIRE_SSH ||
           qm__virt_test_ports(link->there, link->address, &why) ||
           why->code != QM_ERROR_TIMEOUT || qm__propagate(error, &why);
}

static bool
prepare_link(void *data, GError **error)
{
    qm_link *link = data;
    char *xml = NULL;

    link->domain = virDomainLookupByUUID(link->here, link->uuid);
    if (link->domain != NULL)
        xml = virDomainGetXMLDesc(link->domain, VIR_DOMAIN_XML_MIGRATABLE |
                                                    VIR_DOMAIN_XML_SECURE);
    if (xml == NULL)
        return qm__virt_failed("reading the VM's XML", error);
    link->xml = xml;
    link->has_zstd =
        qm__virt_has_zstd(link->here) && qm__virt_has_zstd(link->there);
    if (link->wire == QM_WIRE_SSH && qm__tunnel_is_denied(link->domain))
        link->wire = QM_WIRE_TLS;
    if (!check_ports(link, error))
        return false;
    if (link->wire == QM_WIRE_TLS)
        link->resident = qm__virt_resident_memory(link->domain);
    if (link->wire == QM_WIRE_SSH &&
        !qm__tunnel_new(link->here, link->there, link->uuid,
                        virDomainGetName(link->domain), &link->tunnel, error))
        return false;
    link->watched = virConnectRegisterCloseCallback(
                        link->there, on_close,
                        g_memdup2(link->uuid, QM_UUID_LEN), g_free) == 0;
    return link->watched || qm__virt_failed("watching the connection", error);
}

static bool
open_link(qm_engine *e, const qm_node *target, GError **error)
{
    g_autofree char *uri =
        qm__migration_uri(e->params.migration_uri, target->name);
    int64_t deadline = MIN(qm__deadline_in(CONNECT_AT_MOST), e->t.work);
    qm_link *link = g_atomic_rc_box_new0(qm_link);

    link->end = e->t.end;
    link->wire = qm__migration_wire(&e->params);
    link->address =
        qm__migration_address(e->params.migration_address, target->name);
    memcpy(link->uuid, qm__engine_uuid(e), QM_UUID_LEN);
    if (qm__virt_connect(uri, false, deadline, &link->there, error) &&
        qm__virt_connect(e->params.hypervisor, false,
                         qm__engine_call(e, e->t.work), &link->here, error) &&
        qm__bounded("preparing the migration", prepare_link, link, clear_link,
                    qm__engine_call(e, e->t.work), error)) {
        e->migration.link = link;
        return link->tunnel == NULL ||
               (qm__tunnel_start(link->tunnel, uri, link->address, error) &&
                qm__tunnel_wait(
                    link->tunnel,
                    MIN(qm__deadline_in(CONNECT_AT_MOST), e->t.work), error));
    }
    g_atomic_rc_box_release_full(link, clear_link);
    return false;
}

/* --- choosing ------------------------------------------------------------ */

/* What the destination lacks is not adapted: its libvirt refuses the domain. */
static bool
adapt_xml(qm_engine *e, const qm_node *target, GError **error)
{
    char **xml = &e->migration.link->xml_there, *next = NULL;
    g_autoptr(qm_netmap) map = NULL;

    if (!qm__netmap_parse(e->params.network_map, &map, error) ||
        !qm__netmap_apply(map, target->name, e->migration.link->xml, xml,
                          error) ||
        !qm__tpm_keep_text(*xml, &next, error))
        return false;
    qm__take_edited_xml(xml, g_steal_pointer(&next));
    if ((e->sources->ungated[0] != NULL || qm__disk_move_has_links(e)) &&
        !qm__engine_add_gates(e, *xml, &next, error))
        return false;
    qm__take_edited_xml(xml, g_steal_pointer(&next));
    qm__files_pause_on_error(e, *xml, xml);
    qm__take_edited_xml(xml, qm__files_claim(e, *xml));
    return true;
}

static bool
is_configured(const qm_engine *e, GError **error)
{
    const char *uri = e->params.migration_uri;

    if (uri != NULL &&
        (e->params.image_secret == NULL || qm__migration_uri_is_encrypted(uri)))
        return true;
    return qm__fail(
        error, QM_ERROR_UNSUPPORTED,
        "%s; run: quickmig set %s migration_uri=qemu+ssh://%%n/system",
        uri == NULL ? "it has no migration_uri"
                    : "the VM has an image_secret: migration_uri must "
                      "use TLS or SSH",
        qm_vault_get_info(e->vault)->name);
}

/* 0: a single stream, which is the default.  When a parallel migration fails,
 * libvirt may turn multifd off before QEMU has cleaned up.  QEMU (7.2 to at
 * least 10.0) then aborts, here at the source. */
static unsigned
channels(const qm_engine *e)
{
    return e->params.migration_channels > 1 ? e->params.migration_channels : 0;
}

/* Otherwise even an unlikely migration is tried: zero pages are not sent. */
static bool
can_use_vault(const qm_engine *e)
{
    return e->params.mode != QM_MODE_DIRECT &&
           qm_vault_get_info(e->vault)->image_capacity >=
               e->migration.link->resident;
}

static bool
choose(qm_engine *e, const qm_node *target, GError **error)
{
    g_autofree char *why = NULL;
    qm_link *link;

    if (!is_configured(e, error) || !qm__transport_may_run(e, &why, error) ||
        (why != NULL && !qm__transport_may_pause(e, why, error)) ||
        !open_link(e, target, error) || !adapt_xml(e, target, error))
        return false;
    link = e->migration.link;
    e->save.copy = why == NULL ? QM_COPY_LIVE : QM_COPY_PAUSED;
    link->options = (qm_migrate_options){
        .xml = link->xml_there,
        .uri = link->tunnel != NULL ? qm__tunnel_memory(link->tunnel)
                                    : link->address,
        .live = why == NULL,
        .tls = link->wire == QM_WIRE_TLS,
        .channels = channels(e),
        .zstd = channels(e) > 0 && link->has_zstd &&
                (e->params.compress == QM_CODEC_AUTO ||
                 e->params.compress == QM_CODEC_ZSTD),
        .leaves_early = true,
        .source_here = qm__uri_is_local(e->params.hypervisor),
    };
    if (can_use_vault(e) &&
        !qm__virt_migration_may_send(&link->options, link->resident, error))
        return false;
    qm__engine_report(e, "mode", "direct%s%s%s%s", wires[link->wire].label,
                      link->options.zstd ? ", zstd" : "",
                      why != NULL ? ", paused: " : "", why != NULL ? why : "");
    return true;
}

/* --- migrating ----------------------------------------------------------- */

typedef struct {
    qm_engine *e;
    int64_t deadline;
    qm_migrate_state state;
    unsigned changes; /* of the live view, as logged */
    uint64_t sent;    /* bytes */
    int64_t sent_at;  /* when that last grew; 0: QEMU has not begun */
    int64_t next_around, next_abort, quiet_until;
    GError *abort; /* why it is to end; NULL: it is not */
    bool lost;     /* the destination may be unreachable */
    bool resets;   /* libvirt may reset the owners of files */
} migration;

static bool
look_at_copy(migration *m, GError **error)
{
    qm_job *job = qm__hints_job(m->e->migration.hints);
    qm_live_view view;

    if (!qm__transport_look(m->e, &m->changes, &view, error))
        return false;
    /* libvirt's job also covers the start of the destination's QEMU. */
    if (view.progress.processed > m->sent ||
        (m->sent_at == 0 && view.progress.total > 0))
        m->sent_at = qm__now();
    m->sent = MAX(m->sent, view.progress.processed);
    job->bytes = m->sent;
    job->rate = view.progress.rate;
    if (view.progress.total > 0)
        job->total = m->sent + view.progress.remaining;
    qm__hints_progress(m->e->migration.hints);
    if (m->sent_at == 0 || qm__now() - m->sent_at < SILENT)
        return true;
    m->lost = true;
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "QEMU has sent nothing for %" PRIi64
                    " s: check the migration network; %s",
                    SILENT / QM_S, wires[m->e->migration.link->wire].advice);
}

/* Its worker reports only while it can read the vault.  Without that, the
 * destination could not resume the only copy of the guest's memory. */
static bool
check_destination(const migration *m, GError **error)
{
    int64_t age;

    return m->state.paused_at != 0 ||
           qm__hints_other(m->e->migration.hints, &age) == NULL ||
           age <= SILENT ||
           qm__fail(error, QM_ERROR_CANCELLED,
                    "%s has not responded for %d s; check its storage and its "
                    "quickmigd",
                    qm__hints_job(m->e->migration.hints)->target_name,
                    (int) (age / QM_S));
}

static bool
look(migration *m, GError **error)
{
    qm_engine *e = m->e;

    if (!qm__hints_check(e->migration.hints, error) ||
        !check_destination(m, error) || !look_at_copy(m, error) ||
        !qm__virt_migration_may_send(&e->migration.link->options, m->sent,
                                     error))
        return false;
    if (qm__passed(m->deadline)) {
        m->lost = true;
        return qm__fail(
            error, QM_ERROR_CANCELLED,
            "the migration did not finish within the timeout of migrate_to");
    }
    if (!qm__passed(m->next_around))
        return true;
    m->next_around = qm__deadline_in(AROUND_EVERY);
    if (m->state.paused_at == 0)
        qm__firmware_watch(e);
    return qm__job_may_continue(e, error);
}

static void
on_pause(migration *m)
{
    qm__urgent_begin();
    if (m->e->save.copy == QM_COPY_LIVE && m->sent > 0) {
        (void) qm__ticket_window(m->e->save.ticket,
                                 QM_COPY_PAUSES); /* always */
        m->quiet_until = m->state.paused_at + QUIET;
        qm__live_quiet(m->e->save.live, m->quiet_until);
    }
    if (m->e->paused_at == 0)
        m->e->paused_at = m->state.paused_at;
    qm__hints_soon(m->e->migration.hints, QM_PHASE_PAUSED);
}

/* Until the guest has left, or libvirt's call has returned. */
static void
follow(migration *m)
{
    qm_virt_migration *call = m->e->migration.link->call;

    while (!m->state.left && !m->state.done && !qm__passed(m->e->t.end)) {
        int64_t until = qm__deadline_in(LOOK_EVERY);

        qm__virt_migration_wait(call, until, &m->state);
        if (m->state.paused_at != 0)
            on_pause(m);
        if (m->state.arrived) {
            qm__live_ended(m->e->save.live);
            QM_CRASH_POINT("arrived");
        }
        if (!qm__passed(MAX(until, m->quiet_until)) || m->state.arrived)
            continue;
        if ((m->abort != NULL || !look(m, &m->abort)) &&
            qm__passed(m->next_abort)) {
            qm__live_ended(m->e->save.live);
            m->lost = m->lost || !qm__cluster_still_whole(m->e->cluster, NULL);
            qm__virt_migration_abort(call, m->lost);
            m->next_abort = qm__deadline_in(ABORT_EVERY);
        }
    }
}

/* A QEMU that has ended may have been resumed first, unless libvirt's reply can
 * still arrive, or has.  Files whose owner libvirt may reset are safe only once
 * its call has returned. */
static bool
has_left(migration *m)
{
    qm_link *link = m->e->migration.link;

    if (m->state.left && !m->state.done && !m->resets &&
        virConnectIsAlive(link->there) == 1)
        return true;
    while (!m->state.done && !qm__passed(m->e->t.end))
        qm__virt_migration_wait(link->call, m->e->t.end, &m->state);
    return m->state.left && m->state.done && m->state.error == NULL;
}

static bool
fail(migration *m, GError **error)
{
    qm_engine *e = m->e;

    if (m->state.error != NULL)
        qm__switchover_doubt(qm__engine_uuid(e));
    if (m->abort != NULL)
        g_propagate_error(error, g_steal_pointer(&m->abort));
    else if (m->state.error != NULL && m->sent < BEGUN && !m->state.arrived)
        g_set_error(error, m->state.error->domain, m->state.error->code,
                    "%s (%s)", m->state.error->message,
                    wires[e->migration.link->wire].advice);
    else if (m->state.error != NULL)
        g_propagate_error(error, g_error_copy(m->state.error));
    else
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "libvirt has not completed the migration on this node; see "
                    "its log");
    /* libvirt's message may then be about a step of its cleanup. */
    if (!m->state.arrived && qm__vm_started(qm__engine_uuid(e)) == 0)
        g_prefix_error(error,
                       "QEMU has exited on the source; see " QM_QEMU_LOG_DIR
                       "/%s.log: ",
                       qm_vault_get_info(e->vault)->name);
    return false;
}

static bool
commit(migration *m, int64_t began, GError **error)
{
    qm_engine *e = m->e;
    g_autofree char *to =
        g_strconcat("memory sent to ", e->record.target.name, NULL);
    g_autofree char *cause = qm__transport_cause(e, to);
    qm_job *job = qm__hints_job(e->migration.hints);
    qm_figures figures = {.cause = cause, .duration_us = qm__now() - began};
    qm_live_view view;

    QM_CRASH_POINT("left");
    /* libvirt spares only the file systems that it knows to be shared. */
    if (m->resets)
        qm__secret_free(qm__files_claim(e, e->migration.link->xml));
    /* libvirt forgets its final figures with the domain. */
    qm__live_look(e->save.live, &view);
    figures.bytes = MAX(m->sent, view.progress.processed);
    if (!qm__switchover_commit(e, &figures, error))
        return false;
    job->bytes = figures.bytes;
    job->pause_ms = (uint32_t) (figures.pause_us / QM_MS);
    qm__hints_soon(e->migration.hints, QM_PHASE_COMMITTED);
    qm__engine_report(e, "sent", "%" PRIu64 " bytes in %" PRIi64 " ms",
                      figures.bytes, figures.duration_us / QM_MS);
    return true;
}

/* A history entry that timed out is no error, but the commit would wait behind
 * it, when the guest has already left. */
static bool
vault_responds(qm_engine *e, GError **error)
{
    qm_record record;

    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    return qm_vault_read_record(e->vault, &record, error);
}

static bool
transfer(qm_engine *e, const qm_node *target, int64_t deadline, GError **error)
{
    migration m = {.e = e,
                   .deadline = deadline,
                   .resets = !qm__files_survive_migration(e)};
    qm_link *link = e->migration.link;
    int64_t began = qm__now();
    bool ok;

    if (!vault_responds(e, error) || !qm__sources_shelve_snapshots(e, error) ||
        !qm__switchover_begin(e, QM_ROLE_SOURCE, e->record.image_id, error) ||
        !qm__transport_limit_pause(e, deadline, error) ||
        !qm__transport_steer(e, false, 0, deadline, error) ||
        !qm__virt_migrate(link->domain, link->there, &link->options,
                          &link->call, error))
        return false;
    QM_CRASH_POINT("migrating");
    follow(&m);
    ok = has_left(&m) ? commit(&m, began, error) : fail(&m, error);
    g_clear_error(&m.abort);
    return ok;
}

static bool
target_accepts(qm_engine *e, GError **error)
{
    int64_t age;
    const qm_job *target = qm__hints_other(e->migration.hints, &age);

    if (target != NULL && target->direct && target->phase == QM_PHASE_READY)
        return true;
    return qm__fail(error, QM_ERROR_UNSUPPORTED, "%s",
                    target == NULL ? "no worker there awaits the guest"
                    : qm__job_steps_aside(target) ? target->text
                                                  : "it is not ready");
}

static bool
may_fall_back(qm_engine *e, const qm_node *target, GError **why)
{
    g_prefix_error(why, "direct migration to %s: ", target->name);
    if (e->params.mode == QM_MODE_DIRECT ||
        e->record.state != QM_STATE_RUNNING ||
        g_error_matches(*why, QM_ERROR, QM_ERROR_CANCELLED))
        return false;
    e->params.migration_uri = NULL;
    qm__engine_report(e, "mode", "%s; using the vault instead",
                      (*why)->message);
    return true;
}

const qm_transport qm__transport_direct = {
    .flag = true,
    .first_pause_ms = FIRST_PAUSE_MS,
    .fallback = &qm__transport_vault,
    .may_fall_back = may_fall_back,
    .accepted = target_accepts,
    .choose = choose,
    .transfer = transfer,
    .receive = qm__receive_direct,
};
