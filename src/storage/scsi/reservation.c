/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * SCSI-3 persistent reservations, used as a compare-and-swap on who may
 * write.  The invariant: when acquire has returned, this nexus is the holder
 * and the only registrant, and no write that anybody else sent before can
 * still reach the medium.  PREEMPT alone does not give that: a target may
 * have taken a write off the wire before and carry it out later; only a LUN
 * RESET is known to wait for it (barrier.c).
 *
 * What targets differ in: tgt binds a registration to one login and keeps it,
 * holding, after that is gone; it forgets everything when it restarts; its
 * RESERVE does not look at the key.  LIO binds a registration to the
 * initiator port, so that a node which comes back finds itself registered.
 * Both are right here, because nothing is believed but what was read last.
 *
 * LIO also has a trap.  PREEMPT spins there, with a lock that every command to
 * the LUN needs, until the nexus whose registration it removes has no
 * PERSISTENT RESERVE OUT of its own under way.  If that one needs the lock too,
 * or sleeps while others spin on all processors, the kernel never comes back.
 * So nobody preempts a node that may be sending such commands: who is about to
 * take the LUN is waited for, who has lost the race is left the time to go, and
 * PREEMPT AND ABORT, which sleeps, is never sent.  The LUN RESET does as much.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include "base/fail.h"
#include "base/crash.h"
#include "lun-internal.h"
#include "reservation.h"

#define KEYS_MAX   512 /* registrations read at once */
#define ROUNDS_MAX 4   /* of removing registrants that keep coming */
#define OUT_LENGTH 24  /* bytes: PERSISTENT RESERVE OUT parameters */
#define AT_APTPL   20  /* in them: keep it through a power loss */
/* For other nodes that take the LUN at the moment: */
#define TURN_LIMIT  (1 * QM_S)    /* until it is our turn */
#define TURN_PAUSE  (40 * QM_MS)  /* between two looks, at most */
#define LEAVE_LIMIT (300 * QM_MS) /* until those who came too late are gone */

enum { /* service actions */
       IN_READ_KEYS = 0,
       IN_READ_RESERVATION = 1,
       OUT_REGISTER = 0,
       OUT_RESERVE = 1,
       OUT_RELEASE = 2,
       OUT_PREEMPT = 4,
       OUT_REGISTER_AND_IGNORE = 6
};

enum { /* ASC << 8 | ASCQ */
       COMMUNICATION_FAILURE = 0x0800,
       INVALID_OPCODE = 0x2000,
       INVALID_FIELD_IN_CDB = 0x2400,
       INVALID_FIELD_IN_PARAMETERS = 0x2600
};

/* --- keys ---------------------------------------------------------------- */

bool
qm__key_is_ours(uint64_t key)
{
    return key >> 48 == QM_KEY_MAGIC;
}

uint16_t
qm__key_node(uint64_t key)
{
    return (uint16_t) (key >> 32);
}

static bool
is_listed(uint64_t key, const uint64_t *listed, size_t n_listed)
{
    for (size_t i = 0; i < n_listed; i++)
        if (listed[i] == key)
            return true;
    return false;
}

bool
qm__key_draw(uint16_t node_id, const uint64_t *listed, size_t n_listed,
             uint64_t *ret_key, GError **error)
{
    uint64_t key;
    uint32_t random;

    do {
        if (getrandom(&random, sizeof random, 0) != sizeof random)
            return qm__fail(error, QM_ERROR_IO,
                            "generating a reservation key: %s",
                            g_strerror(errno));
        key = QM_KEY_MAGIC << 48 | (uint64_t) node_id << 32 | random;
    } while (random == 0 || is_listed(key, listed, n_listed));
    *ret_key = key;
    return true;
}

/* --- commands ------------------------------------------------------------ */

static bool
is_unsupported(const qm_scsi_status *s)
{
    return s->result == QM_SCSI_ERROR && s->key == SCSI_SENSE_ILLEGAL_REQUEST &&
           (s->ascq == INVALID_OPCODE || s->ascq == INVALID_FIELD_IN_CDB ||
            s->ascq == INVALID_FIELD_IN_PARAMETERS);
}

/* LIO registers, and then writes a file, even if it has nothing to keep there.
 * Without the directory for it, which Debian 12 does not make, it says that the
 * registration failed.  What counts is whether it is there. */
static bool
says_no_file(const qm_scsi_status *s)
{
    return s->result == QM_SCSI_ERROR && s->key == SCSI_SENSE_NOT_READY &&
           s->ascq == COMMUNICATION_FAILURE;
}

static bool
refused(const qm_lun *lun, const char *what, const qm_scsi_status *s,
        GError **error)
{
    if (s->result == QM_SCSI_FENCED)
        g_set_error(error, QM_ERROR, QM_ERROR_CONFLICT,
                    "%s %s: another node was faster", what, lun->name);
    else if (lun->lasting && (is_unsupported(s) || says_no_file(s)))
        g_set_error(error, QM_ERROR, QM_ERROR_UNSUPPORTED,
                    "%s %s: the target has no SCSI-3 persistent reservations "
                    "that survive a power loss (APTPL, %x/%04x; LIO: create "
                    "the directory /var/target/pr there)",
                    what, lun->name, s->key, s->ascq);
    else if (is_unsupported(s))
        g_set_error(error, QM_ERROR, QM_ERROR_UNSUPPORTED,
                    "%s %s: the target does not support SCSI-3 persistent "
                    "reservations (%x/%04x); use another target, or "
                    "allow_unfenced=true for a disk, a directory for a vault: "
                    "nothing else blocks a failed node's writes",
                    what, lun->name, s->key, s->ascq);
    else
        return qm__scsi_fail(lun, what, s, error);
    return false;
}

/* @ret_length: bytes that came. */
static bool
pr_in(qm_lun *lun, uint8_t action, const char *what, uint8_t *buf,
      uint32_t length, int64_t deadline, uint32_t *ret_length, GError **error)
{
    const qm_scsi_request request = qm__pr_in_request(action, length);
    qm_scsi_status status;

    memset(buf, 0, length);
    return qm__scsi_execute(lun, what, &request, buf, deadline, &status,
                            ret_length, error) &&
           (status.result == QM_SCSI_GOOD ||
            refused(lun, what, &status, error));
}

/* @key was to be there; 0: @old was to go. */
static bool
look_again(qm_lun *lun, uint64_t old, uint64_t key, int64_t deadline,
           qm_scsi_status *status, GError **error)
{
    g_auto(qm_pr_state) state = {0};
    bool listed;

    if (!qm__pr_read(lun, deadline, &state, error))
        return false;
    listed = is_listed(key != 0 ? key : old,
                       (const uint64_t *) (void *) state.keys->data,
                       state.keys->len);
    if (listed == (key != 0))
        *status = (qm_scsi_status){.result = QM_SCSI_GOOD};
    else if (key != 0 && state.keys->len > 0) /* somebody has removed it */
        *status = (qm_scsi_status){.result = QM_SCSI_FENCED};
    return true;
}

static bool
pr_out_status(qm_lun *lun, uint8_t action, const char *what, uint64_t key,
              uint64_t action_key, int64_t deadline, qm_scsi_status *ret_status,
              GError **error)
{
    bool typed = action != OUT_REGISTER && action != OUT_REGISTER_AND_IGNORE;
    const qm_scsi_request request = {
        .cdb = {SCSI_OPCODE_PERSISTENT_RESERVE_OUT, action,
                typed ? QM_PR_TYPE : 0, [8] = OUT_LENGTH},
        .cdb_length = 10,
        .direction = SCSI_XFER_WRITE,
        .length = OUT_LENGTH};
    uint8_t parameters[OUT_LENGTH] = {0};

    qm__put_be64(parameters, key);
    qm__put_be64(parameters + 8, action_key);
    parameters[AT_APTPL] = !typed && lun->lasting;
    return qm__scsi_execute(lun, what, &request, parameters, deadline,
                            ret_status, NULL, error) &&
           (typed || lun->lasting || !says_no_file(ret_status) ||
            look_again(lun, key, action_key, deadline, ret_status, error));
}

static bool
pr_out(qm_lun *lun, uint8_t action, const char *what, uint64_t key,
       uint64_t action_key, int64_t deadline, GError **error)
{
    qm_scsi_status status;

    return pr_out_status(lun, action, what, key, action_key, deadline, &status,
                         error) &&
           (status.result == QM_SCSI_GOOD ||
            refused(lun, what, &status, error));
}

/* --- reading ------------------------------------------------------------- */

static bool
read_holder(qm_lun *lun, int64_t deadline, qm_pr_state *state, GError **error)
{
    uint8_t buf[256];
    uint32_t length;

    if (!pr_in(lun, IN_READ_RESERVATION, "reading the reservation of", buf,
               sizeof buf, deadline, &length, error))
        return false;
    state->holder = 0;
    state->type = 0;
    if (length >= 24 && qm__get_be32(buf + 4) >= 16) {
        state->holder = qm__get_be64(buf + 8);
        state->type = buf[21] & 0x0f;
    }
    return true;
}

static bool
read_keys(qm_lun *lun, int64_t deadline, qm_pr_state *state, GError **error)
{
    uint8_t buf[8 + 8 * KEYS_MAX];
    uint32_t length, listed;

    if (!pr_in(lun, IN_READ_KEYS, "reading the registrations of", buf,
               sizeof buf, deadline, &length, error))
        return false;
    if (length < 8)
        return qm__fail(error, QM_ERROR_IO,
                        "reading the registrations of %s: an answer of %" PRIu32
                        " bytes",
                        lun->name, length);
    listed = MIN(qm__get_be32(buf + 4), length - 8) / 8;
    state->generation = qm__get_be32(buf);
    g_array_set_size(state->keys, 0);
    for (uint32_t i = 0; i < listed; i++) {
        uint64_t key = qm__get_be64(buf + 8 + 8 * i);

        g_array_append_val(state->keys, key);
    }
    return true;
}

bool
qm__pr_read(qm_lun *lun, int64_t deadline, qm_pr_state *ret_state,
            GError **error)
{
    qm_pr_state state = {.keys = g_array_new(FALSE, FALSE, sizeof(uint64_t))};

    if (!read_keys(lun, deadline, &state, error) ||
        !read_holder(lun, deadline, &state, error)) {
        qm__pr_state_clear(&state);
        return false;
    }
    *ret_state = state;
    return true;
}

void
qm__pr_state_clear(qm_pr_state *state)
{
    if (state->keys != NULL)
        g_array_unref(state->keys);
    state->keys = NULL;
}

static bool
check_ours(const qm_lun *lun, const qm_pr_state *state, GError **error)
{
    if (state->type == 0 ||
        (state->type == QM_PR_TYPE && qm__key_is_ours(state->holder)))
        return true;
    return qm__fail(
        error, QM_ERROR_FOREIGN,
        "%s is reserved with key %#" PRIx64 ", type %d, by something "
        "that is not quickmig; if it is out of use, clear it there or "
        "with sg_persist",
        lun->name, state->holder, state->type);
}

static bool
check_holder(const qm_lun *lun, const qm_pr_state *state, uint64_t key,
             GError **error)
{
    if (state->holder == key && state->type == QM_PR_TYPE)
        return true;
    if (state->type == 0)
        g_set_error(error, QM_ERROR, QM_ERROR_CONFLICT,
                    "%s: the reservation is gone (target restarted?)",
                    lun->name);
    else
        g_set_error(
            error, QM_ERROR, QM_ERROR_CONFLICT,
            "%s: the reservation is now held with key %#" PRIx64 " (node %u)",
            lun->name, state->holder,
            qm__key_is_ours(state->holder) ? qm__key_node(state->holder) : 0);
    return false;
}

bool
qm__pr_verify(qm_lun *lun, uint64_t key, int64_t deadline, GError **error)
{
    qm_pr_state state = {0};

    return read_holder(lun, deadline, &state, error) &&
           check_holder(lun, &state, key, error);
}

/* --- one at a time ------------------------------------------------------- */

typedef struct {
    qm_lun *lun;
    uint16_t node_id;
    int64_t deadline;
    int64_t patience;   /* until then others go first */
    qm_pr_state before; /* what was there before we came */
    uint64_t key;
} taker;

/* Other nodes that are registered without being the holder, and were not
 * @before, are about to take the LUN.  Older ones have come to nothing. */
static bool
is_contended(const qm_pr_state *state, const GArray *before, uint16_t node_id)
{
    for (guint i = 0; i < state->keys->len; i++) {
        uint64_t key = g_array_index(state->keys, uint64_t, i);

        if (key != state->holder && qm__key_is_ours(key) &&
            qm__key_node(key) != node_id &&
            (before == NULL ||
             !is_listed(key, (const uint64_t *) (void *) before->data,
                        before->len)))
            return true;
    }
    return false;
}

static void
rest(qm_lun *lun, int64_t most, int64_t deadline)
{
    int64_t pause = g_random_int_range((gint32) (most / 4), (gint32) most);
    int64_t until = MIN(qm__deadline_in(pause), deadline);

    while (!lun->lost && !qm__passed(until))
        qm__lun_wait(lun, until);
}

static bool
wait_for_turn(taker *t, GError **error)
{
    qm__pr_state_clear(&t->before);
    while (qm__pr_read(t->lun, t->deadline, &t->before, error)) {
        if (!is_contended(&t->before, NULL, t->node_id) ||
            qm__passed(t->patience))
            return true;
        qm__pr_state_clear(&t->before);
        rest(t->lun, TURN_PAUSE, t->deadline);
    }
    return false;
}

/* --- acquire ------------------------------------------------------------- */

/* Step (1).  The keys are read first, to draw one that nobody has. */
static bool
register_key(taker *t, GError **error)
{
    const GArray *keys;

    if (!wait_for_turn(t, error) || !check_ours(t->lun, &t->before, error))
        return false;
    keys = t->before.keys;
    if (!qm__key_draw(t->node_id, (const uint64_t *) (void *) keys->data,
                      keys->len, &t->key, error) ||
        !pr_out(t->lun, OUT_REGISTER_AND_IGNORE, "registering at", 0, t->key,
                t->deadline, error))
        return false;
    QM_CRASH_POINT("lun-registered");
    return true;
}

/* Leaves no registration behind where that gives nothing up. */
static void
unregister(const taker *t)
{
    if (!t->lun->lost) /* best effort: the next holder removes it */
        (void) pr_out(t->lun, OUT_REGISTER, "unregistering from", t->key, 0,
                      t->deadline, NULL);
}

/* Has somebody come, or taken the LUN, since we looked? */
static bool
is_disturbed(const taker *t, const qm_pr_state *now)
{
    return now->holder != t->key && /* registrations that follow the ISID */
           (now->holder != t->before.holder ||
            is_contended(now, t->before.keys, t->node_id));
}

/* Steps (1) and (2).  Of several that come at the same moment all but one, or
 * all, leave again, and come back after pauses that grow. */
static bool
observe(taker *t, qm_pr_state *ret_observed, GError **error)
{
    for (int64_t pause = TURN_PAUSE; register_key(t, error); pause *= 2) {
        if (!qm__pr_read(t->lun, t->deadline, ret_observed, error))
            return false;
        if (!is_disturbed(t, ret_observed) || qm__passed(t->patience))
            return true;
        qm__pr_state_clear(ret_observed);
        unregister(t);
        rest(t->lun, pause, t->deadline);
    }
    return false;
}

/* Step (4), against the holder that was observed in (2).  PREEMPT is a compare
 * and swap: it fails when that one is no longer registered. */
static bool
take(const taker *t, const qm_pr_state *observed, GError **error)
{
    if (observed->type == 0)
        return pr_out(t->lun, OUT_RESERVE, "reserving", t->key, 0, t->deadline,
                      error);
    return observed->holder == t->key ||
           pr_out(t->lun, OUT_PREEMPT, "preempting the holder of", t->key,
                  observed->holder, t->deadline, error);
}

/* Steps (1) to (4). */
static bool
become_holder(taker *t, qm_pr_right right, void *opaque, GError **error)
{
    g_auto(qm_pr_state) observed = {0};
    bool ok;

    if (!observe(t, &observed, error))
        return false;
    ok = check_ours(t->lun, &observed, error) && right(opaque, error) &&
         take(t, &observed, error);
    if (!ok && observed.holder != t->key)
        unregister(t);
    if (ok)
        QM_CRASH_POINT("lun-reserved");
    return ok;
}

static bool
remove_all_but_us(const taker *t, const qm_pr_state *state, GError **error)
{
    static const char what[] = "removing registrations of";

    for (guint i = 0; i < state->keys->len; i++) {
        uint64_t other = g_array_index(state->keys, uint64_t, i);
        qm_scsi_status status;

        if (other == t->key)
            continue;
        if (!pr_out_status(t->lun, OUT_PREEMPT, what, t->key, other,
                           t->deadline, &status, error))
            return false;
        /* One that is gone by now is no conflict: read again. */
        if (status.result != QM_SCSI_GOOD && status.result != QM_SCSI_FENCED)
            return refused(t->lun, what, &status, error);
    }
    return true;
}

/* Step (6): others may be registered, and so could write. */
static bool
remove_others(const taker *t, GError **error)
{
    int64_t until = MIN(qm__deadline_in(LEAVE_LIMIT), t->deadline);
    qm_pr_state state = {0};
    bool ok = true, alone = false;

    for (int round = 0; round < ROUNDS_MAX && ok && !alone;) {
        if (!qm__pr_read(t->lun, t->deadline, &state, error))
            return false;
        ok = check_holder(t->lun, &state, t->key, error);
        alone = ok && state.keys->len == 1 &&
                g_array_index(state.keys, uint64_t, 0) == t->key;
        if (ok && !alone && !qm__passed(until) &&
            is_contended(&state, t->before.keys, t->node_id)) {
            rest(t->lun, TURN_PAUSE, until);
        } else if (ok && !alone) {
            ok = remove_all_but_us(t, &state, error);
            round++;
        }
        qm__pr_state_clear(&state);
    }
    if (ok && !alone)
        g_set_error(error, QM_ERROR, QM_ERROR_CONFLICT,
                    "%s: other initiators keep registering", t->lun->name);
    return alone;
}

bool
qm__pr_acquire(qm_lun *lun, uint16_t node_id, qm_pr_right right, void *opaque,
               int64_t deadline, uint64_t *ret_key, GError **error)
{
    taker t = {.lun = lun,
               .node_id = node_id,
               .deadline = deadline,
               .patience = MIN(qm__deadline_in(TURN_LIMIT), deadline)};
    bool ok;

    /* Until it holds.  What it is told meanwhile is read over: so what it needs
     * to know for sure, that it is alone, it asks last. */
    lun->key = 0;
    ok = qm__lun_drain(lun, deadline, error) &&
         become_holder(&t, right, opaque, error) &&
         qm__lun_barrier(lun, t.key, deadline, error) &&
         (lun->mode_known || qm__lun_read_mode(lun, deadline, error)) &&
         remove_others(&t, error);
    qm__pr_state_clear(&t.before);
    if (!ok)
        return false;
    QM_CRASH_POINT("lun-acquired");
    *ret_key = lun->key = t.key;
    return true;
}

bool
qm__pr_release(qm_lun *lun, uint64_t key, int64_t deadline, GError **error)
{
    lun->key = 0;
    return pr_out(lun, OUT_RELEASE, "releasing", key, 0, deadline, error) &&
           pr_out(lun, OUT_REGISTER, "unregistering from", key, 0, deadline,
                  error);
}

bool
qm__pr_always(void *opaque, GError **error)
{
    return true;
}

bool
qm__pr_give_up(const qm_lun_params *params, int64_t deadline, GError **error)
{
    g_autoptr(qm_lun) lun = NULL;
    uint64_t key;

    return qm__lun_open(params, deadline, &lun, error) &&
           qm__pr_acquire(lun, params->node_id, qm__pr_always, NULL, deadline,
                          &key, error) &&
           qm__pr_release(lun, key, deadline, error);
}

bool
qm__pr_join(qm_lun *lun, uint64_t key, int64_t deadline, GError **error)
{
    return pr_out(lun, OUT_REGISTER_AND_IGNORE, "registering a path to", 0, key,
                  deadline, error);
}
