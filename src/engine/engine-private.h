/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_PRIVATE_H
#define QM_ENGINE_PRIVATE_H

/*
 * The engine's state, and the steps that its actions are made of.  For
 * src/engine and its tests only.
 */
#include "engine.h"
#include "domain/domxml.h"
#include "hints/hints.h"
#include "image/image-crypt.h"
#include "image/image.h"
#include "job-state.h"
#include "local.h"
#include "base/mounts.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "vault/disk-note.h"
#include "vault/source-note.h"
#include "vault/vault-backend.h"
#include "vault/vm-disks.h"
#include "virt/disk-host.h"
#include "virt/vm.h"

/* The VM, and the connections through which an action reaches it. */
struct qm_engine {
    qm_params params;
    qm_timeouts t;
    const char *action;   /* "start" */
    const char *resource; /* the cluster resource's id; NULL: none */
    qm_report report;
    void *report_opaque;
    bool urgent;
    bool names_log;
    bool routine, scheduled;
    bool leaving;   /* the guest returns to libvirt */
    bool rehearsal; /* the VM runs elsewhere: its files must not be touched */
    int64_t began;  /* the action, monotonic µs */

    qm_cluster *cluster;
    qm_lock *lock; /* the VM's node lock; NULL: not taken */

    qm_vault *vault;
    qm_url *url;
    char *mount;        /* the file system that the vault is in, where Pacemaker
                           mounts it; NULL: none */
    char *mounted_by;   /* its resource; NULL: none, or not asked */
    bool mount_moves;   /* to one node at a time */
    bool unmounted;     /* it is not here: why the engine could not be opened */
    char *vault_secret; /* CHAP; NULL: none */
    qm_image_key *image_key; /* NULL: not yet, or none */
    qm_right_fn right;       /* of the last acquire */
    qm_record record;        /* as read or written last */
    /* Its owner is surely gone, which does not change any more: of this
     * record only.  NULL: not proved. */
    char *gone_why;
    qm_record gone;
    int64_t fenced_us;       /* qm_record's; 0: not asked yet */
    qm_domxml *dom;          /* parsed from the vault's XML; NULL: not yet */
    char *xml;               /* the vault's XML */
    qm_source_note *sources; /* disks that are not as it says; read with it */

    GArray *disk_notes;     /* qm_disk_note; NULL: not read */
    bool disks_new;         /* they say what the vault does not yet */
    GPtrArray *recalls;     /* qm_nfs_recall; or NULL */
    GHashTable *open_disks; /* a fencing method's connections; or NULL */
    GStrv reset_files;      /* see qm__files_get_reset() */
    GData *volume_paths;    /* of pool volumes, by their layers' names */

    qm_vm *vm;
    bool libvirt_was_away; /* at some time during this action */
    bool redefined;        /* this action has written libvirt's definition */
    int64_t paused_at;     /* the guest was suspended, monotonic µs; 0: no */
    int64_t pause_us;      /* of the last pause that this action has ended */

    qm_job_state job;
    qm_save_state save;
    qm_migration_state migration;
    qm_start_state start;
};

/* --- engine.c ------------------------------------------------------------ */

/* Closes all connections and frees what was read, but not @e. */
void qm__engine_close(qm_engine *e);
/* Reads and parses the vault's domain XML once. */
bool qm__engine_need_xml(qm_engine *e, GError **error);
/* qm__vm_disks() of that XML and the vault's note. */
bool qm__engine_disks(qm_engine *e, qm_disk_scope scope, GPtrArray **ret_layers,
                      GError **error);
/* Is @target a direct disk (ungated-luns.h) in the record's generation? */
bool qm__disk_is_direct(const qm_engine *e, const char *target);
/* With the time of one call within @limit. */
qm_disk_host qm__engine_disk_host(const qm_engine *e, int64_t limit);
/* Frees *@xml and stores @next there, unless that is NULL: nothing changed. */
void qm__take_edited_xml(char **xml, char *next);
/* A new connection to libvirt, after a call that did not come back. */
bool qm__engine_reconnect(qm_engine *e, const uint8_t *uuid, GError **error);
/* qm__engine_lock() of a VM whose vault may be unreachable. */
bool qm__engine_lock_vm(qm_engine *e, const uint8_t *uuid, qm_newcomer who,
                        int64_t deadline, GError **error);
/* Takes it if it is free: an action under way must not hold up a look. */
bool qm__engine_try_lock(qm_engine *e);
bool qm__engine_try_lock_vm(qm_engine *e, const uint8_t *uuid);
/* Reads this node's own fencing once, for a record that it will own. */
void qm__engine_need_fencing(qm_engine *e);
/* Sets the marker of an action under way; done: it came to its end. */
bool qm__engine_mark(qm_engine *e, GError **error);
/* Opens e->cluster, if the engine's open has not got that far. */
bool qm__engine_need_cluster(qm_engine *e, GError **error);
void qm__engine_done(qm_engine *e);
/* Deadline of one short call within @limit. */
int64_t qm__engine_call(const qm_engine *e, int64_t limit);
/* The domain's state, within the time of one call. */
bool qm__engine_state(qm_engine *e, qm_vm_state *ret, GError **error);
/* Whose VM it is by e->record; another node counts as alive. */
qm_owner qm__engine_owner(const qm_engine *e);
/* Half of what is left: for what goes on trying, when something has to come
 * after it in case it fails. */
int64_t qm__engine_half(const qm_engine *e);
/* Deadline of a step that needs the storage, which may be away: as late as what
 * comes after it allows, and never less than one call. */
int64_t qm__engine_storage(const qm_engine *e);
/* The session with the vault was lost: what was under way can be tried again
 * when it has been acquired anew. */
bool qm__is_lost(const GError *error);

/* Fills @facts for @record and what @event needs: owner, domain, image,
 * policy. */
bool qm__engine_facts(qm_engine *e, const qm_record *record, qm_event event,
                      qm_facts *facts, GError **error);
/* Is @record's owner, another node, surely gone?  @wait: as
 * qm__cluster_wait_gone(). */
bool qm__engine_owner_gone(qm_engine *e, const qm_record *record, bool wait,
                           bool *ret_gone, char **ret_why, GError **error);
/* Acquires the vault; @right decides with the record as it is now. */
bool qm__engine_acquire(qm_engine *e, qm_right_fn right, int64_t deadline,
                        GError **error);
/* The same with qm__right_own(), unless it is acquired already. */
bool qm__engine_need_vault(qm_engine *e, int64_t deadline, GError **error);
/* Limits the vault's next calls by the action's time. */
void qm__engine_time_vault(qm_engine *e);
/* Right of an owner: the record is this node's, or nobody's. */
bool qm__right_own(const qm_record *record, void *engine, GError **error);

/* Figures that go into the history with a transition. */
typedef struct {
    uint64_t bytes; /* of the image; COMMIT: goes into the record */
    int64_t duration_us;
    int64_t pause_us;
    const qm_node *target; /* MOVE; NULL: none */
    const char *cause;     /* NULL: the row's own words */
    uint64_t image_id;     /* LOADED, RESTORE_FAILED: of what was loaded here */
    bool suspended;        /* MOVE: somebody had paused the guest */
    bool uncounted;        /* RESTORE_FAILED: it says nothing of the image */
    /* Decides for image_id, without asking libvirt; NULL: the lifecycle table.
     */
    void (*decide)(const qm_record *, qm_event, const qm_facts *,
                   qm_decision *);
} qm_figures;

/* Decides on the record as known, and writes what comes next.  Needs the
 * vault acquired.  When the write's outcome is unknown: acquires, reads and
 * decides again.  REFUSED with the row's reason.  @ret_decision may be NULL. */
bool qm__engine_transition(qm_engine *e, qm_event event,
                           const qm_figures *figures, int64_t deadline,
                           qm_decision *ret_decision, GError **error);

/* --- vault/image-secret.c ------------------------------------------------- */

/* Published by a node that has nothing that can be a key. */
#define QM_KEY_MARK_MISSING "none"

/* Reads the secret of encrypted images once, where the resource has one. */
bool qm__engine_need_key(qm_engine *e, GError **error);
/* What @ret (QM_KEY_MARK_MAX) tells of it to a target.  The key has been
 * read. */
bool qm__engine_key_mark(const qm_engine *e, char *ret, GError **error);
/* Would this node encrypt as @source does, which told @theirs (empty: it did
 * not)?  KEY: no. */
bool qm__engine_check_mark(const qm_engine *e, const char *source,
                           const char *theirs, GError **error);
/* Tells the cluster whether this node has the secret. */
void qm__engine_tell_key(qm_engine *e);
/* Has @target told so, and is it the same?  KEY: no.  Where it has told
 * nothing, it may have it. */
bool
qm__engine_target_has_key(qm_engine *e, const qm_node *target, GError **error);

/* --- integrity/disk-identity.c -------------------------------------------- */

/* Reads once which LUNs the vault notes. */
bool qm__disks_need_notes(qm_engine *e, GError **error);
/* Has the VM run on the LUN at this address, as far as the notes were read? */
bool qm__disk_is_known(const qm_engine *e, const qm_disk *disk);
/* Is what the disk's gate has logged in to the LUN that the vault notes?
 * MISMATCH.  A disk of which nothing is noted passes, and is kept in mind. */
bool qm__disk_check_identity(qm_engine *e, const qm_disk *disk,
                             int64_t deadline, GError **error);
/* The same, of what a disk is: @lun for people.  The notes have been read. */
bool qm__disk_compare(qm_engine *e, const qm_disk_note *is, const char *lun,
                      GError **error);
/* Its LUN is the same, and has @size bytes now. */
void qm__disk_has_grown(qm_engine *e, const qm_disk *disk, uint64_t size);
/* All disks', whose gates have been started. */
bool qm__disks_check_identity(qm_engine *e, int64_t deadline, GError **error);
/* Notes what is new in the vault, which is acquired.  That it fails is only
 * reported. */
void qm__disks_note_identity(qm_engine *e);

/* --- integrity/vault-mount.c: storage that Pacemaker moves ---------------- */

/* Which file system has to be mounted for the vault, by the cluster's
 * configuration: e->mount. */
bool qm__engine_find_mount(qm_engine *e, GError **error);
/* The same, of a VM that was started here, by the node's note. */
bool qm__engine_recall_mount(qm_engine *e, GError **error);
/* Is it mounted?  Waits for that.  REFUSED: it is not. */
bool qm__engine_need_mount(qm_engine *e, int64_t until, GError **error);
/* Does the VM go where its storage goes, stopped and started? */
bool qm__engine_moves_along(qm_engine *e);

/* --- fencing/methods.c: all disks of the VM; see fencing.h ---------------- */

bool qm__disks_standby(qm_engine *e, int64_t deadline, GError **error);
bool
qm__disks_acquire(qm_engine *e, bool hold, int64_t deadline, GError **error);
bool qm__disks_rehearse(qm_engine *e, GError **error);
void qm__disks_changed(qm_engine *e);
bool qm__disks_hand_back(qm_engine *e, GError **error);
bool qm__disks_hand_over(qm_engine *e, GError **error);
bool qm__disks_need_pause(qm_engine *e);
bool qm__disks_started(qm_engine *e, int64_t deadline, GError **error);
bool qm__disks_open(qm_engine *e, int64_t deadline, GError **error);
bool qm__disks_drain(qm_engine *e, int64_t deadline, GError **error);
/* Opens all gates.  Starts those that died, and waits until QEMU is back at
 * them: requests that it had not got answered are repeated, nothing is lost.
 * Only while the record lets the guest write. */
bool qm__disks_mend(qm_engine *e, int64_t deadline, GError **error);
/* Waits until all disks answer: no gate is without its target any more. */
bool qm__disks_await(qm_engine *e, int64_t deadline, GError **error);
void qm__disks_stop(qm_engine *e, int64_t deadline);
/* "disk vda: write of … failed: …": what the gates say about failed requests;
 * NULL: nothing.  Caller frees. */
char *qm__disks_trouble(qm_engine *e, int64_t deadline);
/* All gates owner of this generation and able to serve? */
bool qm__disks_check(qm_engine *e, uint64_t generation, int64_t deadline,
                     GError **error);

/* iscsi/fencing-gate.c: starts the standby gates of direct disks.  A failure is
 * only logged. */
void qm__disks_standby_direct(qm_engine *e);
/* The same for a LUN that is not yet one of the VM's disks. */
bool
qm__disk_start_spare_gate(qm_engine *e, const qm_disk *disk, GError **error);

/* Kills a guest that runs here although another node has taken a disk. */
void qm__disks_kill_stale(qm_engine *e);
/* Can QEMU open all disks, and run, before this node owns them? */
bool qm__disks_all_gated(const qm_engine *e);

/* migrate/hung-disks.c.  TIMEOUT: a disk without a gate does not answer, so
 * QEMU would hang when it pauses the guest. */
bool qm__disks_respond(qm_engine *e, GError **error);

/* --- action/early-boot.c: a boot, prepared before it is known whether it comes
 * - */

/* Begins, where that makes sense, with what needs no right.  From here on only
 * the functions below touch gates and domain, until one of the last two. */
void qm__early_begin(qm_engine *e);
/* The vault is acquired: is everything prepared as it has to be?  false: use
 * drop(). */
bool qm__early_usable(qm_engine *e);
/* Waits for the domain: it is there, paused. */
bool qm__early_domain(qm_engine *e, GError **error);
/* Nothing of it is left afterwards. */
bool qm__early_drop(qm_engine *e, GError **error);

/* --- monitors and probes ------------------------------------------------- */

/* A monitor has read the vault, and all was as it should be. */
void qm__engine_seen(qm_engine *e);
/* How long ago that was, µs; INT64_MAX: never. */
int64_t qm__seen_ago(const uint8_t *uuid);
/* For a probe that has found a domain which this node does not own, and has
 * the VM's lock: ends it where another node surely runs the VM.  BUSY: not
 * surely; nothing was touched. */
bool qm__engine_end_copy(qm_engine *e, const qm_facts *facts, GError **error);
/* Whose key holds the reservation of this disk's LUN?  0: nobody's. */
bool qm__engine_holder(qm_engine *e, const qm_disk *disk, uint64_t *ret_key,
                       GError **error);

/* --- guest/adapt-to-node.c: what this node has, and lacks ----------------- */

/* @xml with what the guest can do without as it is here; see domain/edit/fit.h.
 * @ret_xml NULL: it will do as it is.  e->start.fitted says what was changed.
 */
bool qm__engine_fit_xml(qm_engine *e, const char *xml, char **ret_xml,
                        GError **error);
/* @why and what was changed, for the record; NULL: nothing was. */
char *qm__engine_fitted_cause(const qm_engine *e, const char *why);
/* Whose fault it is that a saved state was not restored. */
typedef enum {
    QM_FAULT_OTHER, /* storage, time, secrets, another node */
    QM_FAULT_HOST,  /* this node lacks something: another may have it */
    QM_FAULT_STATE, /* QEMU has read the state, and refuses it */
    QM_FAULT_IMAGE, /* it is damaged, and will be everywhere */
} qm_fault;
qm_fault qm__engine_fault(const GError *error);
/* Its message without what everybody knows; belongs to @error. */
const char *qm__engine_reason(const GError *error);
/* Does @message say that a QEMU does not accept a saved state? */
bool qm__state_is_refused(const char *message);

/* --- guest/pause-and-clock.c: what is owed to a guest --------------------- */

/* A save is about to pause the guest, as the record has it.  Returns true if it
 * has not run since another one: QEMU does not save it before it has. */
bool qm__engine_pause_begins(qm_engine *e);
/* The domain of a guest that is booted waits for the record. */
void qm__engine_pause_ours(qm_engine *e);
/* It runs again, or is gone. */
void qm__engine_pause_ended(qm_engine *e);
/* Was it paused by somebody else? */
bool qm__engine_is_suspended(qm_engine *e, qm_vm_state state);
/* Resumes the guest, and records that. */
bool qm__engine_unpause(qm_engine *e, GError **error);
/* Has a save or start paused it, and not ended yet? */
bool qm__pause_is_ours(const uint8_t *uuid);
/* Ends such a pause, unless somebody had paused the guest before. */
bool qm__engine_resume_ours(qm_engine *e, GError **error);
/* After a failed migration: waits for the destination to unlock the disks. */
bool qm__engine_resume_when_unlocked(qm_engine *e, GError **error);
/* Has somebody else paused it? */
bool qm__engine_see_pause(qm_engine *e, bool *ret_suspended, GError **error);
/* A guest that was restored, and had been paused by somebody, is so again. */
bool qm__engine_pause_again(qm_engine *e, GError **error);
/* A monitor saw it in this @state, with the VM's lock: so that the vault tells.
 */
void qm__engine_note_pause(qm_engine *e, qm_vm_state state);
/* Resumes a RUNNING guest that a failed or killed action has left paused.
 * Needs the VM's lock. */
bool qm__engine_end_own_pause(qm_engine *e, qm_vm_state state, GError **error);
/* Tells whoever watches that a monitor has changed the vault. */
void qm__engine_changed(const qm_engine *e);
/* After a restore: by its agent, if that answers.  The action is done: nothing
 * depends on it. */
void qm__engine_set_clock(qm_engine *e);

/* --- parts of actions ---------------------------------------------------- */

/* Destroys the domain; kills its QEMU where that hangs. */
bool
qm__engine_destroy(qm_engine *e, const uint8_t *uuid, qm_kill_reason reason,
                   int64_t deadline, GError **error);
/* Destroys a leftover, or a copy that this node does not own, and ends its
 * gates.  qm__engine_reclaim() has ruled out a guest that is the only copy. */
bool qm__engine_clear(qm_engine *e, int64_t deadline, GError **error);
/* Ends its QEMU without libvirt.  Also false if that has ended, but libvirt may
 * take its files away later. */
bool qm__engine_kill(qm_engine *e, const uint8_t *uuid, qm_kill_reason reason,
                     int64_t deadline, GError **error);
/* Clears the source of a committed save that way. */
bool qm__engine_clear_without_libvirt(qm_engine *e, int64_t deadline);
/* Record RUNNING is written: take the disks and boot. */
bool qm__engine_boot(qm_engine *e, GError **error);
/* @xml with the names that the networks have here. */
bool qm__engine_map_xml(qm_engine *e, const char *xml, char **ret_xml,
                        GError **error);
/* The vault's XML as this node's libvirt gets it for a boot. */
bool qm__engine_boot_xml(qm_engine *e, char **ret_xml, GError **error);
/* Starts it with that XML, behind gates that are there; its disks may change
 * over to vhost-user. */
bool
qm__engine_create(qm_engine *e, const char *xml, bool paused, GError **error);
/* Load the image, take over, resume.  @ret_fault: why it failed. */
bool qm__engine_restore(qm_engine *e, qm_fault *ret_fault, GError **error);
/* Where following an image ends: looked at while it is followed.  NULL: the
 * image is complete already. */
typedef struct {
    qm_keep_going keep_going;
    void *opaque;
    qm_image_reader **reader; /* for its position; set while it reads */
} qm_following;
/* A load under way.  Zeroed; afterwards: qm__engine_load_clear(). */
typedef struct {
    struct qm_fifo *fifo;
    qm_vm_job *job;
    qm_image_reader *reader; /* stopped; NULL: none */
    uint64_t image_id;
    uint64_t bytes; /* of the log */
    int64_t began;
    off_t log_size; /* of QEMU's log, when it began */
    bool unread;    /* it failed while libvirt waited for more */
    qm_fault fault; /* why it failed */
} qm_load;
/* Hands the image to libvirt up to its last byte; QEMU need not have taken it
 * yet.  Failed: nothing of it is left here. */
bool qm__engine_load(qm_engine *e, const qm_following *following, qm_load *load,
                     GError **error);
/* Waits until QEMU has the whole image, and is paused.  Fails like a load. */
bool qm__engine_await_loaded(qm_engine *e, qm_load *load, GError **error);
/* The vault is acquired: takes the disks, waits for QEMU, resumes. */
bool qm__engine_take_over(qm_engine *e, qm_load *load, GError **error);
void qm__engine_load_clear(qm_load *load);
/* When the source paused the guest whose commit is @committed, by this node's
 * wall clock. */
int64_t qm__engine_paused_since(qm_engine *e, const qm_record *committed);
/* Writes this node's note; see local.h. */
bool qm__engine_note(qm_engine *e, uint64_t generation, GError **error);
/* From RUNNING (or a cut-off save) to SAVED; on failure the guest runs on, and
 * e->record says RUNNING, unless it is not known whether it is committed. */
bool qm__engine_save(qm_engine *e, const qm_node *target, int64_t deadline,
                     GError **error);
/* It failed for this reason: pauses and says whether to try it again before
 * @until.  @tries: of before, 0 at first. */
bool qm__engine_save_again(qm_engine *e, const GError *why, int64_t until,
                           unsigned *tries);
/* The vault's qm_transport.transfer. */
bool qm__engine_save_image(qm_engine *e, const qm_node *target,
                           int64_t deadline, GError **error);
/* Part of it, record SAVING: the guest's state into the vault, all of it but
 * the commit.  Afterwards the guest is paused, or @error tells why it is not
 * saved, and it runs as before.  @ret_writer has finished; freeing it takes
 * time. */
bool qm__engine_stream(qm_engine *e, int64_t deadline,
                       qm_image_writer **ret_writer, GError **error);
/* @xml of the running domain, with gates for the LUNs that it uses directly.
 * The qm_engine is @engine. */
bool qm__engine_add_gates(void *engine, const char *xml, char **ret_xml,
                          GError **error);
/* So that the guest runs on while its memory is copied, where QEMU can do that
 * and the vault has room for it. */
void qm__engine_choose_copy(qm_engine *e);
/* Pauses the guest and remembers when. */
bool qm__engine_suspend(qm_engine *e, GError **error);
/* What the last save cost: bytes per second, and bytes; 0: not known. */
uint64_t qm__engine_rate(qm_engine *e);
uint64_t qm__engine_last_bytes(qm_engine *e);

#endif
