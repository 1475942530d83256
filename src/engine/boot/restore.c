/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Restoring and booting.  Order of a takeover: the vault, then every disk,
 * then the guest's CPUs; and the guest's first write only after the record
 * says RUNNING, so that until then the image still counts.
 */
#include "config.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/crash.h"
#include "base/harden.h"
#include "base/io-helper.h"
#include "engine/access/vault/image-readers.h"
#include "engine/definition/disk-sources.h"
#include "engine/firmware/firmware.h"
#include "image/image-crew.h"
#include "image/image-xml.h"
#include "domain/iscsi/remove-gates.h"
#include "domain/edit/genid.h"
#include "domain/edit/tpm.h"
#include "image/stream.h"
#include "engine/integrity/disk-fingerprints.h"
#include "engine/engine-private.h"
#include "engine/fencing/file/fencing-file.h"
#include "vault/switchover.h"
#include "hints/clocks.h"
#include "engine/give-way.h"
#include "engine/record/guest-events.h"
#include "virt/qemu-log.h"

#define DOMAIN_AGAIN_MS 5
#define CLOCK_AT_MOST   (200 * QM_MS) /* the guest is paused meanwhile */

/* A fencing method has to know QEMU before the guest's first write. */
static bool
create_paused(qm_engine *e, const char *xml, GError **error)
{
    qm__engine_pause_ours(e);
    if (!qm__engine_create(e, xml, true, error))
        return false;
    QM_CRASH_POINT("created-paused");
    return qm__disks_started(e, qm__engine_storage(e), error) &&
           qm__engine_unpause(e, error);
}

/* Its CPUs run, in a domain that has been waiting for that, or in a new one.
 * QEMU may have hundreds of GiB of huge pages to clear before: that takes as
 * long as it does. */
static bool
start_cpus(qm_engine *e, GError **error)
{
    g_autofree char *xml = NULL;

    if (e->start.early != NULL)
        return qm__early_domain(e, error) && qm__engine_unpause(e, error);
    return qm__engine_boot_xml(e, &xml, error) &&
           qm__engine_await_locks(e, true, error) &&
           (qm__disks_need_pause(e) ? create_paused(e, xml, error)
                                    : qm__engine_create(e, xml, false, error));
}

bool
qm__engine_boot(qm_engine *e, GError **error)
{
    int64_t began = qm__now();

    if (!qm__disks_acquire(e, false, qm__engine_storage(e), error) ||
        !qm__sources_taken(e, error))
        return false;
    qm__engine_report(e, "takeover", "disks taken over in %" PRIi64 " ms",
                      (qm__now() - began) / QM_MS);
    if (!start_cpus(e, error))
        return false;
    QM_CRASH_POINT("booted");
    qm__engine_record_boot(e);
    qm__engine_report(e, "boot",
                      "cold boot, generation %" PRIu64 ", %" PRIi64 " ms",
                      e->record.generation, (qm__now() - began) / QM_MS);
    return true;
}

/* Does libvirt wait for more? */
static bool
is_open(int fd)
{
    struct pollfd p = {.fd = fd};

    return fd >= 0 && poll(&p, 1, 0) == 0;
}

/* Hands the image to libvirt, all of it. */
static bool
stream_in(qm_engine *e, const qm_following *following, qm_load *load,
          GError **error)
{
    const qm_following complete = {.keep_going = qm__job_may_continue,
                                   .opaque = e};
    const qm_following *f = following != NULL ? following : &complete;
    qm_image_reader *r;
    qm_store *store;
    bool ok;

    qm__vault_set_deadline(e->vault, e->t.work);
    if (!qm__vault_image(e->vault, e->record.image_id, false, &store, error))
        return false;
    r = qm__image_reader_new(store, qm__engine_uuid(e), e->record.image_id);
    qm__image_reader_decrypt(r, e->image_key);
    qm__image_reader_threads(r, qm__crew_size(e->params.threads));
    if (f->reader != NULL)
        *f->reader = r;
    ok = qm__fifo_connect(load->fifo, qm__vm_job_fd(load->job), e->t.work,
                          error) &&
         qm__image_read_to(r, qm__fifo_fd(load->fifo), following != NULL,
                           e->t.work, f->keep_going, f->opaque, error);
    if (f->reader != NULL)
        *f->reader = NULL;
    load->bytes = qm__image_read_bytes(r);
    load->unread = !ok && is_open(qm__fifo_fd(load->fifo));
    qm__fifo_close(load->fifo);
    /* Reads must not outlive the store; buffers can wait for the resume. */
    if (qm__image_reader_stop(r))
        load->reader = r;
    QM_CRASH_POINT("image-fed");
    return ok;
}

/* What the XML of a saved state has to have here: names of networks, media and
 * addresses that there are, and a TPM whose state stays, which an earlier
 * version did not ask for.  NULL: it will do as it is. */
static bool
adapt(qm_engine *e, const char *xml, char **ret_xml, GError **error)
{
    bool map =
        e->params.network_map != NULL && e->params.network_map[0] != '\0';
    g_autofree char *now = NULL;
    char *next = NULL;

    if (e->leaving)
        return qm__domxml_leave(xml, e->xml, ret_xml, error);
    if (map && !qm__engine_map_xml(e, xml, &now, error))
        return false;
    if (!qm__engine_fit_xml(e, now != NULL ? now : xml, &next, error))
        return false;
    qm__take_edited_xml(&now, next);
    if (!qm__tpm_keep_text(now != NULL ? now : xml, &next, error))
        return false;
    qm__take_edited_xml(&now, next);
    qm__files_pause_on_error(e, now != NULL ? now : xml, &now);
    *ret_xml = g_steal_pointer(&now);
    return true;
}

/* A guest is continued with the XML that it was saved with, and that had what
 * the node had that saved it. */
static bool
saved_xml(qm_engine *e, const qm_following *f, char **ret_xml, GError **error)
{
    g_autoptr(qm_image_reader) r = NULL;
    g_autofree char *xml = NULL;
    GError *why = NULL;
    char *next = NULL;
    qm_store *store;

    qm__vault_set_deadline(e->vault, e->t.work);
    if (!qm__vault_image(e->vault, e->record.image_id, false, &store, error))
        return false;
    r = qm__image_reader_new(store, qm__engine_uuid(e), e->record.image_id);
    qm__image_reader_decrypt(r, e->image_key);
    if (!qm__image_read_xml(r, f != NULL, e->t.work,
                            f != NULL ? f->keep_going : NULL,
                            f != NULL ? f->opaque : NULL, &xml, &why)) {
        qm__readers_explain(e, r, &why);
        return qm__propagate(error, &why);
    }
    if (!adapt(e, xml, ret_xml, error) ||
        !qm__genid_keep(*ret_xml != NULL ? *ret_xml : xml, &next, error))
        return false;
    qm__take_edited_xml(ret_xml, next);
    return true;
}

/* A vault that does not give the image fails everywhere. */
static qm_fault
fault_of_vault(const GError *why)
{
    return g_error_matches(why, QM_ERROR, QM_ERROR_IO) ? QM_FAULT_STATE
                                                       : qm__engine_fault(why);
}

/* The load has failed: what is half loaded here only goes. */
static bool
load_failed(qm_engine *e, qm_load *load, GError *why, GError **error)
{
    g_autoptr(GError) also = NULL;

    /* libvirt's own words tell more than a broken pipe. */
    if (!qm__vm_job_wait(load->job, qm__engine_call(e, e->t.end), &also) &&
        g_error_matches(why, QM_ERROR, QM_ERROR_IO) && !load->unread) {
        g_error_free(why);
        why = g_steal_pointer(&also);
        qm__qemu_log_explain(QM_QEMU_LOG_DIR, qm_vault_get_info(e->vault)->name,
                             load->log_size, why);
    }
    load->fault = load->unread ? fault_of_vault(why) : qm__engine_fault(why);
    (void) qm__engine_destroy(e, qm__engine_uuid(e), QM_KILL_LEFTOVER, e->t.end,
                              NULL);
    return qm__propagate(error, &why);
}

bool
qm__engine_load(qm_engine *e, const qm_following *following, qm_load *load,
                GError **error)
{
    g_autofree char *dir = qm__vm_path(qm__engine_uuid(e), NULL);
    g_autofree char *xml = NULL;
    GError *why = NULL;

    load->began = qm__now();
    load->image_id = e->record.image_id;
    if (!qm__engine_need_key(e, error))
        return false;
    if (!saved_xml(e, following, &xml, &why)) {
        load->fault = fault_of_vault(why);
        return qm__propagate(error, &why);
    }
    /* In a move the source has them until the end. */
    if (following == NULL && !qm__engine_await_locks(e, false, error))
        return false;
    load->log_size =
        qm__qemu_log_size(QM_QEMU_LOG_DIR, qm_vault_get_info(e->vault)->name);
    if (!qm__fifo_new(dir, QM_FIFO_RESTORE, &load->fifo, error) ||
        !qm__vm_restore_begin(e->vm, qm__fifo_path(load->fifo), xml, &load->job,
                              error))
        return false;
    QM_CRASH_POINT("load-begun");
    if (stream_in(e, following, load, &why))
        return true;
    /* A failover must not wait until QEMU has read what is in the pipes. */
    if (following == NULL && g_error_matches(why, QM_ERROR, QM_ERROR_CANCELLED))
        (void) qm__engine_destroy(e, qm__engine_uuid(e), QM_KILL_LEFTOVER,
                                  qm__engine_call(e, e->t.end), NULL);
    return load_failed(e, load, why, error);
}

void
qm__engine_load_clear(qm_load *load)
{
    g_clear_pointer(&load->reader, qm__image_reader_free);
    g_clear_pointer(&load->fifo, qm__fifo_free);
    g_clear_pointer(&load->job, qm__vm_job_free);
}

bool
qm__engine_await_loaded(qm_engine *e, qm_load *load, GError **error)
{
    GError *why = NULL;

    return qm__vm_job_wait(load->job, e->t.work, &why) ||
           load_failed(e, load, why, error);
}

static bool
await_loaded(qm_engine *e, qm_load *load, GError **error)
{
    int64_t took;

    if (!qm__engine_await_loaded(e, load, error))
        return false;
    QM_CRASH_POINT("loaded");
    took = qm__now() - load->began;
    qm__engine_report(e, "load",
                      "%" PRIu64 " bytes in %" PRIi64 " ms, %.0f MB/s",
                      load->bytes, took / QM_MS,
                      (double) load->bytes / (double) MAX(took, 1));
    return true;
}

/* A small image is in the pipes before libvirt has made the domain.  Where the
 * job has ended without one, it says why. */
static bool
await_domain(qm_engine *e, qm_load *load, GError **error)
{
    struct pollfd p = {.fd = qm__vm_job_fd(load->job), .events = POLLIN};
    qm_vm_state state;

    if (poll(&p, 1, 0) > 0)
        return qm__engine_await_loaded(e, load, error);
    do {
        if (!qm__engine_state(e, &state, error))
            return false;
    } while (state == QM_VM_NONE && poll(&p, 1, DOMAIN_AGAIN_MS) == 0 &&
             !qm__passed(e->t.work));
    return state != QM_VM_NONE || poll(&p, 1, 0) == 0 ||
           await_loaded(e, load, error);
}

static bool
is_commit(const qm_history *h)
{
    return (h->to == QM_STATE_SAVED || qm__switchover_is_entry(h)) &&
           h->from == QM_STATE_SAVING;
}

/* From the commit's history entry (which may have been cut off, and an older
 * one is another move's): since when it has been paused, wall clock; 0: not
 * known.  Mostly it is the last one. */
static int64_t
paused_since(qm_engine *e, const qm_record *saved)
{
    g_autoptr(GArray) entries = NULL;
    qm_history last;

    if (qm__vault_history_at(e->vault, saved->sequence, &last) &&
        is_commit(&last))
        return last.time_us - (int64_t) last.pause_us;
    if (!qm_vault_read_history(e->vault, &entries, NULL))
        return 0;
    for (guint i = entries->len; i-- > 0;) {
        const qm_history *h = &g_array_index(entries, qm_history, i);

        if (h->sequence <= saved->sequence &&
            h->generation == saved->generation && is_commit(h))
            return h->time_us - (int64_t) h->pause_us;
    }
    return 0;
}

static bool
resume(qm_engine *e, GError **error)
{
    if (!qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error))
        return false;
    QM_CRASH_POINT("resumed");
    return true;
}

/* A guest that is to stay paused runs for a moment, too: before that QEMU does
 * not use its disks, nor could it be saved again.
 *
 * The image is stale from the guest's first write on.  Gates hold writes back
 * until the record says so; where a disk has none, the record has to say so
 * first, and a node that dies in between boots the VM anew. */
static bool
run(qm_engine *e, const qm_figures *figures, GError **error)
{
    bool held = qm__disks_all_gated(e);

    if (!held) /* for who finds it, if we die */
        (void) qm__engine_pause_begins(e);
    if ((held && !resume(e, error)) ||
        !qm__engine_transition(e, QM_EVENT_RESUMED, figures, e->t.end, NULL,
                               error) ||
        (!held && !resume(e, error)))
        return false;
    if (!held)
        qm__engine_pause_ended(e);
    return (qm__disks_open(e, qm__engine_call(e, e->t.end), NULL) ||
            qm__disks_mend(e, qm__engine_storage(e), error)) &&
           qm__engine_pause_again(e, error);
}

/* The source's last entry in the history may have been cut off by our own
 * taking the vault: then the record's time counts, and what the source told. */
static int64_t
paused_about(qm_engine *e, int64_t committed)
{
    const qm_job *source;
    int64_t age;

    if (e->migration.hints == NULL)
        return committed;
    (void) qm__hints_check(e->migration.hints, NULL);
    source = qm__hints_other(e->migration.hints, &age);
    return committed -
           (source != NULL ? (int64_t) source->pause_ms * QM_MS : 0);
}

/* A worker has measured it before the pause. */
static int64_t
clock_offset(const qm_engine *e, uint32_t node)
{
    g_autoptr(GArray) clocks = NULL;

    if (e->migration.hints != NULL)
        return e->migration.source_ahead;
    if (node == qm__cluster_self(e->cluster)->id ||
        !qm__clocks_ask(qm__deadline_in(CLOCK_AT_MOST), &clocks, NULL))
        return 0;
    for (guint i = 0; i < clocks->len; i++)
        if (g_array_index(clocks, qm_clock, i).node == node)
            return qm__clock_offset(&g_array_index(clocks, qm_clock, i));
    return 0;
}

int64_t
qm__engine_paused_since(qm_engine *e, const qm_record *committed)
{
    int64_t since = paused_since(e, committed);

    return (since != 0 ? since : paused_about(e, committed->time_us)) -
           clock_offset(e, committed->owner.id);
}

/* Except in a worker, the record says that it is being restored here before
 * QEMU has taken the last bytes: vault and disks are taken meanwhile.  Nothing
 * is written to a disk, so that the image still counts when the load fails. */
bool
qm__engine_take_over(qm_engine *e, qm_load *load, GError **error)
{
    g_autofree char *cause = qm__engine_fitted_cause(e, "restored: guest runs");
    qm_figures figures = {.image_id = load->image_id};
    const qm_record saved = e->record;
    int64_t taking = qm__now(), since;
    qm_decision d;

    if (!await_domain(e, load, error) ||
        !qm__engine_transition(e, QM_EVENT_LOADED, &figures, e->t.end, &d,
                               error) ||
        !qm__disks_acquire(e, true, qm__engine_storage(e), error) ||
        !qm__sources_taken(e, error))
        return false;
    qm__engine_report(e, "takeover", "vault and disks in %" PRIi64 " ms",
                      (qm__now() - taking) / QM_MS);
    qm__firmware_renew(e);
    since = qm__engine_paused_since(e, &saved);
    if (!await_loaded(e, load, error) ||
        !qm__disks_started(e, qm__engine_storage(e), error))
        return false;
    figures.cause = cause;
    figures.bytes = d.next.image_length;
    figures.duration_us = qm__now() - load->began;
    figures.pause_us = MAX(g_get_real_time() - since, 1);
    if (!run(e, &figures, error))
        return false;
    qm__firmware_resumed(e);
    e->start.restored = true;
    e->pause_us = figures.pause_us;
    if (e->migration.hints != NULL)
        qm__hints_job(e->migration.hints)->pause_ms =
            (uint32_t) (figures.pause_us / QM_MS);
    if (!e->record.suspended)
        qm__engine_report(e, "resume", "guest runs, paused for %" PRIi64 " ms",
                          figures.pause_us / QM_MS);
    return true;
}

bool
qm__engine_restore(qm_engine *e, qm_fault *ret_fault, GError **error)
{
    unsigned deaths = qm__io_helper_deaths();
    qm_load load = {0};
    bool ok = qm__fingerprint_verify(e, &load.fault, error) &&
              qm__engine_load(e, NULL, &load, error) &&
              qm__engine_take_over(e, &load, error);

    /* A dead helper or a lack of descriptors says nothing about the image. */
    if (!ok && load.fault != QM_FAULT_OTHER &&
        (qm__io_helper_deaths() != deaths || qm__lift_limits()))
        load.fault = QM_FAULT_HOST;
    *ret_fault = load.fault;
    qm__engine_load_clear(&load);
    return ok;
}
