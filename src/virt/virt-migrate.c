/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's call runs on a thread, and its events arrive on another.  Each
 * holds a reference, so that a call that hangs does not hold up its caller.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>
#include "base/bounded.h"
#include "base/fail.h"
#include "base/poll-interval.h"
#include "base/runtime.h"
#include "base/units.h"
#include "base/uuid-text.h"
#include "base/json-walk.h"
#include "virt-migrate.h"
#include "vm-internal.h"

#define ABORT_AT_MOST  (2 * QM_S)
#define LISTEN_AT_MOST (5 * QM_S)
#define ZSTD_SINCE     9004000              /* libvirt 9.4 */
#define TLS_LIMIT      (UINT64_C(28) << 30) /* bytes */

struct qm_virt_migration {
    uint8_t uuid[QM_UUID_LEN];
    virDomainPtr domain; /* on the source; NULL: this is the destination */
    virConnectPtr there;
    virTypedParameterPtr params;
    int n_params;
    unsigned flags;
    _Atomic int events_here, events_there; /* -1: not registered */
    int statm;    /* of the source's QEMU; -1: not known */
    char *status; /* libvirt's status file of it; NULL: not used */
    struct stat status_read;
    qm_migrate_state returned; /* by the last wait */
    gint lost;                 /* atomic */
    GMutex mutex;              /* for what follows */
    GCond changed;
    qm_migrate_state state;
    GError *error;
};

static void
clear(void *data)
{
    qm_virt_migration *m = data;

    if (m->statm >= 0)
        (void) close(m->statm);
    g_free(m->status);
    virTypedParamsFree(m->params, m->n_params);
    g_clear_pointer(&m->domain, virDomainFree);
    (void) virConnectClose(m->there);
    g_clear_error(&m->error);
    g_mutex_clear(&m->mutex);
    g_cond_clear(&m->changed);
}

static void
release(void *data)
{
    g_atomic_rc_box_release_full(data, clear);
}

/* --- events -------------------------------------------------------------- */

static int
on_event(virConnectPtr conn, virDomainPtr domain, int event, int detail,
         void *opaque)
{
    qm_virt_migration *m = opaque;
    uint8_t uuid[QM_UUID_LEN];

    if (event != VIR_DOMAIN_EVENT_SUSPENDED ||
        virDomainGetUUID(domain, uuid) < 0 ||
        memcmp(uuid, m->uuid, sizeof uuid) != 0)
        return 0;
    g_mutex_lock(&m->mutex);
    if (conn != m->there)
        m->state.paused_at = qm__now();
    else if (detail == VIR_DOMAIN_EVENT_SUSPENDED_PAUSED)
        m->state.arrived = true;
    g_cond_signal(&m->changed);
    g_mutex_unlock(&m->mutex);
    return 0;
}

/* -1: without; then it is seen a little later. */
static int
listen_to(qm_virt_migration *m, virConnectPtr conn, virDomainPtr domain)
{
    int id = virConnectDomainEventRegisterAny(
        conn, domain, VIR_DOMAIN_EVENT_ID_LIFECYCLE,
        VIR_DOMAIN_EVENT_CALLBACK((void (*)(void)) on_event),
        g_atomic_rc_box_acquire(m), release);

    if (id < 0)
        release(m);
    return id;
}

static bool
listen_here(void *data, GError **error)
{
    qm_virt_migration *m = data;

    m->events_here = listen_to(m, virDomainGetConnect(m->domain), m->domain);
    return true;
}

static bool
listen_there(void *data, GError **error)
{
    qm_virt_migration *m = data;

    m->events_there = listen_to(m, m->there, NULL);
    return true;
}

/* A callback that is registered late may stay until the process ends. */
static void
start_listening(qm_virt_migration *m, qm_bounded_fn where)
{
    (void) qm__bounded("registering for events", where, m, clear,
                       qm__deadline_in(LISTEN_AT_MOST), NULL);
}

qm_virt_migration *
qm__virt_migration_expect(virConnectPtr here, const uint8_t *uuid)
{
    qm_virt_migration *m = g_atomic_rc_box_new0(qm_virt_migration);

    g_mutex_init(&m->mutex);
    g_cond_init(&m->changed);
    memcpy(m->uuid, uuid, sizeof m->uuid);
    (void) virConnectRef(here); /* it is valid */
    m->there = here;
    m->statm = -1;
    m->events_here = -1;
    m->events_there = -1;
    start_listening(m, listen_there);
    return m;
}

static void *
stop_listening(void *data)
{
    qm_virt_migration *m = data;

    if (m->events_here >= 0)
        (void) virConnectDomainEventDeregisterAny(
            virDomainGetConnect(m->domain), m->events_here);
    if (m->events_there >= 0)
        (void) virConnectDomainEventDeregisterAny(m->there, m->events_there);
    release(m);
    return NULL;
}

/* Deregistering waits for libvirt. */
void
qm__virt_migration_free(qm_virt_migration *m)
{
    if (m != NULL && !qm__vm_thread("migration", stop_listening, m, NULL))
        (void) stop_listening(m);
}

/* --- libvirt's call ------------------------------------------------------ */

bool
qm__virt_has_zstd(virConnectPtr conn)
{
    unsigned long version;

    return virConnectGetLibVersion(conn, &version) == 0 &&
           version >= ZSTD_SINCE;
}

/* Never VIR_MIGRATE_NON_SHARED_SYNCHRONOUS_WRITES.  If such a mirror is
 * cancelled or fails during a write of the guest, QEMU (7.2, and unchanged in
 * 10) uses freed memory and crashes, here at the source.
 *
 * libvirt calls every file system unsafe that it does not know to be shared. */
static unsigned
flags_of(const qm_migrate_options *o)
{
    return VIR_MIGRATE_PAUSED | VIR_MIGRATE_ABORT_ON_ERROR |
           (o->live ? VIR_MIGRATE_LIVE : 0) |
           (o->persistent_xml != NULL ? VIR_MIGRATE_PERSIST_DEST : 0) |
           (o->copy_disks ? VIR_MIGRATE_NON_SHARED_DISK : VIR_MIGRATE_UNSAFE) |
           (o->tls ? VIR_MIGRATE_TLS : 0) |
           (o->zstd ? VIR_MIGRATE_COMPRESSED : 0) |
           (o->channels > 0 ? VIR_MIGRATE_PARALLEL : 0);
}

static bool
add_params(qm_virt_migration *m, const qm_migrate_options *o)
{
    const char *const texts[][2] = {
        {VIR_MIGRATE_PARAM_DEST_XML, o->xml},
        {VIR_MIGRATE_PARAM_PERSIST_XML, o->persistent_xml},
        {VIR_MIGRATE_PARAM_URI, o->uri},
        {VIR_MIGRATE_PARAM_DISKS_URI, o->disks_uri},
        {VIR_MIGRATE_PARAM_COMPRESSION, o->zstd ? "zstd" : NULL},
    };
    int max = 0;

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
        if (texts[i][1] != NULL &&
            virTypedParamsAddString(&m->params, &m->n_params, &max, texts[i][0],
                                    texts[i][1]) != 0)
            return false;
    return o->channels == 0 ||
           virTypedParamsAddInt(&m->params, &m->n_params, &max,
                                VIR_MIGRATE_PARAM_PARALLEL_CONNECTIONS,
                                (int) o->channels) == 0;
}

static void *
run(void *data)
{
    qm_virt_migration *m = data;
    g_autoptr(virDomain) made = virDomainMigrate3(
        m->domain, m->there, m->params, (unsigned) m->n_params, m->flags);

    g_mutex_lock(&m->mutex);
    if (made == NULL)
        (void) qm__virt_failed("migrating the VM", &m->error);
    m->state.error = m->error;
    m->state.arrived |= made != NULL;
    m->state.done = true;
    g_cond_signal(&m->changed);
    g_mutex_unlock(&m->mutex);
    release(m);
    return NULL;
}

static void
watch_qemu(qm_virt_migration *m, bool early)
{
    g_autofree char *path = NULL;
    pid_t pid = 0;

    if (!qm__vm_process(QM_UUID_TEXT(m->uuid), &pid, NULL) || pid == 0)
        return;
    path = g_strdup_printf("/proc/%d/statm", (int) pid);
    m->statm = open(path, O_RDONLY | O_CLOEXEC);
    if (early)
        m->status = g_strdup_printf(QM_LIBVIRT_STATUS_DIR "/%s.xml",
                                    virDomainGetName(m->domain));
}

bool
qm__virt_migrate(virDomainPtr domain, virConnectPtr there,
                 const qm_migrate_options *options, qm_virt_migration **ret,
                 GError **error)
{
    g_autoptr(qm_virt_migration) m = NULL;
    uint8_t uuid[QM_UUID_LEN];

    if (virDomainGetUUID(domain, uuid) < 0)
        return qm__virt_failed("migrating the VM", error);
    m = qm__virt_migration_expect(there, uuid);
    (void) virDomainRef(domain); /* it is valid */
    m->domain = domain;
    m->flags = flags_of(options);
    if (!add_params(m, options))
        return qm__virt_failed("migrating the VM", error);
    if (options->source_here)
        watch_qemu(m, options->leaves_early);
    start_listening(m, listen_here);
    if (!qm__vm_thread("migration", run, g_atomic_rc_box_acquire(m), error)) {
        release(m);
        return false;
    }
    *ret = g_steal_pointer(&m);
    return true;
}

/* --- the limit of TLS ---------------------------------------------------- */

/* GnuTLS renews its key after 2^24 records.  If another thread is reading from
 * the session, as QEMU's return path is, that corrupts it, and the source's
 * QEMU crashes.  No QEMU has a fix (that for 10.1 was withdrawn), and libvirt
 * does not tell whether its GnuTLS has one.
 *
 * A page takes two records, so that is at 32 GiB.  The rest is time for the
 * abort.  Parallel connections, and those for disks, have only one thread each.
 */
bool
qm__virt_migration_may_send(const qm_migrate_options *options, uint64_t bytes,
                            GError **error)
{
    const char *scaled = secure_getenv("QM_TLS_LIMIT"); /* for tests */
    uint64_t limit =
        scaled != NULL ? g_ascii_strtoull(scaled, NULL, 10) : TLS_LIMIT;
    g_autofree char *text = NULL;

    if (!options->tls || options->channels > 0 || bytes <= limit)
        return true;
    text = qm__bytes(limit);
    return qm__fail(error, QM_ERROR_BUSY,
                    "it has more than %s of memory to send, and QEMU can crash "
                    "if that goes through one TLS connection",
                    text);
}

/* The RSS omits huge pages, also a DIMM's.  QEMU allocates them all at its
 * start, so nothing shows how many are in use. */
uint64_t
qm__virt_resident_memory(virDomainPtr domain)
{
    g_autofree char *xml = virDomainGetXMLDesc(domain, 0);
    virDomainMemoryStatStruct stats[VIR_DOMAIN_MEMORY_STAT_NR];
    int n;

    if (xml != NULL &&
        (strstr(xml, "<hugepages") != NULL || strstr(xml, "<pagesize") != NULL))
        return (uint64_t) virDomainGetMaxMemory(domain) << 10;
    n = virDomainMemoryStats(domain, stats, G_N_ELEMENTS(stats), 0);
    for (int i = 0; i < n; i++)
        if (stats[i].tag == VIR_DOMAIN_MEMORY_STAT_RSS)
            return stats[i].val << 10;
    return 0;
}

/* --- waiting ------------------------------------------------------------- */

/* libvirt checks only five times a second whether QEMU has ended, and a pidfd
 * waits until the kernel has freed the guest's memory.  A process that exits
 * loses its address space before that. */
static bool
has_exited(const qm_virt_migration *m)
{
    char size;
    ssize_t n = pread(m->statm, &size, 1, 0);

    return n == 1 ? size == '0' : n < 0 && errno == ESRCH;
}

/* The job precedes the domain's XML, which contains text of users.  Parsing the
 * whole file would prolong the downtime. */
bool
qm__virt_status_is_confirmed(const char *status, const uint8_t *uuid)
{
    const char *domain = strstr(status, "\n  <domain ");

    return domain != NULL && strstr(domain, QM_UUID_TEXT(uuid)) != NULL &&
           g_strstr_len(status, domain - status,
                        " async='migration out' phase='confirm3'") != NULL;
}

/* libvirt records the destination's success before it ends QEMU.  From then on
 * it never resumes the guest, not even after a restart of its daemon, and the
 * migration has flushed and deactivated the disks.  No API or event tells. */
static bool
is_confirmed(qm_virt_migration *m)
{
    char *status = NULL;
    struct stat st;
    bool confirmed;

    if (m->status == NULL || stat(m->status, &st) < 0 ||
        (st.st_ino == m->status_read.st_ino &&
         st.st_size == m->status_read.st_size))
        return false;
    m->status_read = st;
    confirmed = g_file_get_contents(m->status, &status, NULL, NULL) &&
                qm__virt_status_is_confirmed(status, m->uuid);
    qm__secret_free(status);
    return confirmed;
}

static bool
has_changed(qm_virt_migration *m)
{
    qm_migrate_state *s = &m->state;

    if (s->arrived && !s->left)
        s->left = m->statm >= 0 ? is_confirmed(m) || has_exited(m)
                                : s->done && s->error == NULL;
    return s->paused_at != m->returned.paused_at ||
           s->arrived != m->returned.arrived || s->left != m->returned.left ||
           s->done != m->returned.done;
}

void
qm__virt_migration_wait(qm_virt_migration *m, int64_t deadline,
                        qm_migrate_state *ret)
{
    int64_t began = qm__now();
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&m->mutex);

    while (!has_changed(m) && !qm__passed(deadline)) {
        bool polling = m->statm >= 0 && m->state.arrived && !m->state.left;

        (void) g_cond_wait_until(
            &m->changed, &m->mutex,
            qm__vm_real_time(polling ? qm__deadline_in(qm__poll_interval(began))
                                     : deadline));
    }
    *ret = m->returned = m->state;
}

/* --- aborting ------------------------------------------------------------ */

/* A connection to a host that is gone lasts for a quarter of an hour, and QEMU
 * does not end a copy before it has got its answer: these are closed. */
static void
cut(const qm_virt_migration *m)
{
    g_autoptr(JsonNode) root = NULL;
    g_autoptr(GString) command = g_string_new(NULL);
    g_autofree char *reply = NULL, *ignored = NULL;
    JsonNode *all, *one;

    if (virDomainQemuMonitorCommand(m->domain, "{\"execute\":\"query-yank\"}",
                                    &reply, 0) < 0)
        return;
    root = json_from_string(reply, NULL);
    all = qm__json_member(root, "return");
    for (guint i = 0; (one = qm__json_element(all, i)) != NULL; i++) {
        const char *type = qm__json_text_of(one, "type");
        const char *node = qm__json_text_of(one, "node-name");

        if (strcmp(type, "migration") == 0)
            g_string_append(command, ",{\"type\":\"migration\"}");
        else if (strcmp(type, "block-node") == 0 &&
                 g_str_has_prefix(node, "migration-"))
            g_string_append_printf(
                command, ",{\"type\":\"block-node\",\"node-name\":\"%s\"}",
                node);
    }
    if (command->len == 0)
        return;
    command->str[0] = '[';
    g_string_prepend(command,
                     "{\"execute\":\"yank\",\"arguments\":{\"instances\":");
    g_string_append(command, "]}}");
    (void) virDomainQemuMonitorCommand(m->domain, command->str, &ignored, 0);
}

static bool
run_abort(void *data, GError **error)
{
    qm_virt_migration *m = data;

    if (g_atomic_int_get(&m->lost))
        cut(m);
    (void) virDomainAbortJob(m->domain); /* too late, or it ends at once */
    return true;
}

void
qm__virt_migration_abort(qm_virt_migration *m, bool lost)
{
    /* libvirt still asks the destination to clean up: not for long. */
    if (lost && g_atomic_int_compare_and_exchange(&m->lost, 0, 1))
        (void) virConnectSetKeepAlive(m->there, 1, 1);
    (void) qm__bounded("aborting the migration", run_abort, m, clear,
                       qm__deadline_in(ABORT_AT_MOST), NULL);
}
