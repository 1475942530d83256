/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Inspects what a scratch domain must not use: files, ports, devices and
 * memory.  Nothing of the VM's is opened for writing, and no port listens.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <net/if.h>
#include <netdb.h>
#include <pwd.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <unistd.h>
#include "base/fd.h"
#include "base/each.h"
#include "base/fail.h"
#include "base/share.h"
#include "base/topology.h"
#include "base/units.h"
#include "domain/needs.h"
#include "engine/definition/disk-sources.h"
#include "trial.h"
#include "engine/access/file/file-owners.h"

#define GROUPS_MAX 256
#define RUN_SHARE  4 /* a copy takes at most this part of the free space */

static bool
lacks(GError **error, const char *subject, const char *problem)
{
    return qm__fail(error, QM_ERROR_NOT_FOUND, "%s: %s", subject, problem);
}

/* --- as QEMU's user ------------------------------------------------------ */

typedef struct {
    const qm_trial *trial;
    void (*fn)(void *);
    void *data;
} errand;

/* glibc's setgroups() would change all threads. */
static gpointer
run_errand(gpointer data)
{
    const errand *job = data;
    const struct passwd *user = getpwuid(job->trial->uid);
    gid_t groups[GROUPS_MAX];
    int n = GROUPS_MAX;

    if (user == NULL ||
        getgrouplist(user->pw_name, job->trial->gid, groups, &n) < 0)
        n = 0;
    (void) syscall(SYS_setgroups, n, groups); /* only root may, and need */
    (void) setfsgid(job->trial->gid);
    (void) setfsuid(job->trial->uid);
    job->fn(job->data);
    return NULL;
}

void
qm__trial_as_qemu(const qm_trial *t, void (*fn)(void *), void *data)
{
    errand job = {t, fn, data};

    g_thread_join(g_thread_new("as-qemu", run_errand, &job));
}

typedef struct {
    const char *path;
    int mode;
    int reach_error, use_error; /* errno; 0: none */
    struct stat st;
} probe;

static void
run_probe(void *data)
{
    probe *p = data;

    p->reach_error = qm__path_stat(p->path, &p->st) == 0 ? 0 : errno;
    p->use_error = qm__path_access(p->path, p->mode) == 0 ? 0 : errno;
}

/* Root cannot change an owner on a read-only mount, or with root_squash. */
static bool
gets_access(const qm_trial *t, const probe *p, bool write)
{
    mode_t wanted = write ? S_IRUSR | S_IWUSR : S_IRUSR;

    return t->scratch->relabel && qm__libvirt_changes_owners(t->e) &&
           (p->st.st_mode & wanted) == wanted &&
           qm__path_access(p->path, W_OK) == 0;
}

bool
qm__trial_check_access(const qm_trial *t, const char *path, bool write,
                       bool relabel, GError **error)
{
    probe p = {.path = path, .mode = write ? R_OK | W_OK : R_OK};
    struct statfs fs;

    qm__trial_as_qemu(t, run_probe, &p);
    if (p.reach_error == EACCES)
        return lacks(error, path, "QEMU's user may not enter its directory");
    if (p.reach_error != 0)
        return lacks(error, path, g_strerror(p.reach_error));
    if (write && S_ISREG(p.st.st_mode) && qm__path_statfs(path, &fs) == 0 &&
        (fs.f_flags & ST_RDONLY))
        return lacks(error, path, "its file system is mounted read-only");
    if (p.use_error == 0 ||
        (p.use_error == EACCES && relabel && gets_access(t, &p, write)))
        return true;
    return lacks(error, path,
                 p.use_error != EACCES ? g_strerror(p.use_error)
                 : write               ? "QEMU's user may not write to it"
                                       : "QEMU's user may not read it");
}

/* --- files --------------------------------------------------------------- */

bool
qm__trial_check_creatable(const char *path, GError **error)
{
    g_autofree char *parent = g_path_get_dirname(path);
    g_autofree char *dir = g_strconcat(parent, "/", NULL);

    if (qm__path_access(path, W_OK) == 0)
        return true;
    if (errno != ENOENT)
        return lacks(error, path, g_strerror(errno));
    return qm__path_access(dir, W_OK) == 0 ||
           lacks(error, dir, g_strerror(errno));
}

typedef struct {
    const char *path;
    int to;
    bool content;
    int code; /* errno; 0: it is copied */
} copy_job;

static bool
copy_file(qm_share *s, int from, const copy_job *j)
{
    g_autofree char *buf = g_malloc(QM_IO_DATA_MAX);
    struct statvfs fs;
    struct stat st;
    ssize_t n;

    if (qm__share_fstatat(s, from, "", &st, AT_EMPTY_PATH) != 0 ||
        fstatvfs(j->to, &fs) != 0)
        return false;
    errno = ENOSPC;
    if (j->content &&
        (uint64_t) st.st_size > fs.f_bavail * fs.f_frsize / RUN_SHARE)
        return false;
    for (off_t done = 0; j->content && done < st.st_size; done += n)
        if ((n = qm__share_pread(s, from, buf, QM_IO_DATA_MAX, done)) <= 0 ||
            (n = pwrite(j->to, buf, (size_t) n, done)) <= 0)
            return false;
    return ftruncate(j->to, st.st_size) == 0;
}

static void
run_copy(void *data)
{
    copy_job *j = data;
    g_autoptr(qm_share) s = qm__share_new(j->path, QM_SHARE_BRIEFLY);
    int from = qm__share_openat(s, AT_FDCWD, j->path, O_RDONLY | O_NONBLOCK, 0);

    j->code = from >= 0 && copy_file(s, from, j) ? 0 : errno != 0 ? errno : EIO;
    if (from >= 0)
        (void) qm__share_close(s, from); /* only read */
}

/* BUSY: the rehearsal's own failure. */
bool
qm__trial_copy(const qm_trial *t, const char *path, const char *stand_in,
               bool content, GError **error)
{
    g_auto(qm_fd) to =
        open(stand_in, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool ok = to >= 0 && fchown(to, t->uid, t->gid) == 0;
    copy_job job = {path, to, content, errno};

    if (ok)
        run_copy(&job);
    if (ok && (job.code == EACCES || job.code == EPERM)) /* root_squash */
        qm__trial_as_qemu(t, run_copy, &job);
    ok = ok && job.code == 0;
    if (!ok)
        g_set_error(error, QM_ERROR, QM_ERROR_BUSY, "cannot copy %s to %s: %s",
                    path, t->dir, g_strerror(job.code));
    g_hash_table_insert(t->names, g_strdup(stand_in), g_strdup(path));
    return ok;
}

/* --- ports and devices --------------------------------------------------- */

/* With SO_REUSEADDR on both, as QEMU sets it, a socket that is only bound does
 * not keep another from listening. */
static int
try_bind(const struct addrinfo *a)
{
    g_auto(qm_fd) fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int on = 1;

    if (fd < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(fd, a->ai_addr, a->ai_addrlen) != 0)
        return errno;
    return 0;
}

static bool
check_port(const char *subject, GError **error)
{
    static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const char *host = strchr(subject, ' ') + 1;
    gint64 number = g_ascii_strtoll(subject, NULL, 10);
    g_autofree char *port =
        g_strdup_printf("%d", (int) CLAMP(number, 0, 65535));
    g_autofree char *name = NULL;
    struct addrinfo *found;
    int code;

    if (host[0] == '\0')
        host = "127.0.0.1";
    name = number > 0 ? g_strdup_printf("port %s on %s", port, host)
                      : g_strdup(host);
    code = getaddrinfo(host, port, &hints, &found);
    if (code != 0)
        return lacks(error, name, gai_strerror(code));
    for (const struct addrinfo *a = found; a != NULL; a = a->ai_next)
        if ((code = try_bind(a)) == 0)
            break;
    freeaddrinfo(found);
    return code == 0 || lacks(error, name, g_strerror(code));
}

/* Empty or missing fields are 0. */
static void
read_numbers(const char *subject, unsigned ret[4])
{
    g_auto(GStrv) fields = g_strsplit(subject, ":", 4);

    for (guint i = 0; i < 4; i++)
        ret[i] = i < g_strv_length(fields)
                     ? (unsigned) g_ascii_strtoull(fields[i], NULL, 0)
                     : 0;
}

static bool
check_pci(const char *subject, GError **error)
{
    g_autofree char *name = NULL, *device = NULL, *group = NULL;
    unsigned n[4];

    read_numbers(subject, n);
    name = g_strdup_printf("%04x:%02x:%02x.%x", n[0], n[1], n[2], n[3]);
    device = g_build_filename("/sys/bus/pci/devices", name, NULL);
    group = g_build_filename(device, "iommu_group", NULL);
    if (access(device, F_OK) != 0)
        return lacks(error, name, "this node has no such device");
    return access(group, F_OK) == 0 ||
           lacks(error, name, "it is in no IOMMU group: enable the IOMMU");
}

static bool
check_usb(const char *subject, GError **error)
{
    unsigned n[4];

    read_numbers(subject, n);
    return qm__host_has_usb("/sys", (qm_usb_id){n[0], n[1], n[2], n[3]}) ||
           lacks(error, subject, "this node has no such device");
}

static bool
run_check(qm_trial *t, const qm_scratch_check *c, GError **error)
{
    switch (c->kind) {
    case QM_CHECK_NONE:
        break;
    case QM_CHECK_EXISTS:
        return qm__path_access(c->subject, F_OK) == 0 ||
               lacks(error, c->subject, g_strerror(errno));
    case QM_CHECK_CREATABLE:
        return qm__trial_check_creatable(c->subject, error);
    case QM_CHECK_COPY:
    case QM_CHECK_SIZE:
        return qm__trial_check_access(t, c->subject, false, true, error) &&
               qm__trial_copy(t, c->subject, c->stand_in,
                              c->kind == QM_CHECK_COPY, error);
    case QM_CHECK_PORT:
        return check_port(c->subject, error);
    case QM_CHECK_LINK:
        return if_nametoindex(c->subject) != 0 ||
               lacks(error, c->subject, "this node has no such interface");
    case QM_CHECK_NO_LINK:
        return if_nametoindex(c->subject) == 0 ||
               lacks(error, c->subject, "another interface has this name");
    case QM_CHECK_NETWORK:
        return g_strv_contains((const char *const *) t->networks, c->subject) ||
               lacks(error, c->subject, "this network is not active");
    case QM_CHECK_PCI:
        return check_pci(c->subject, error);
    case QM_CHECK_USB:
        return check_usb(c->subject, error);
    }
    return true;
}

/* --- memory -------------------------------------------------------------- */

static char *
shortage(const char *what, uint64_t has, uint64_t needs)
{
    g_autofree char *has_text = qm__bytes(has), *needs_text = qm__bytes(needs);

    return g_strdup_printf("the guest needs %s, and %s is %s", needs_text,
                           has_text, what);
}

static bool
check_amount(const char *subject, const char *what, uint64_t has,
             uint64_t needs, GError **error)
{
    g_autofree char *text = shortage(what, has, needs);

    return has >= needs || lacks(error, subject, text);
}

static bool
check_huge_pages(const qm_needs *needs, GError **error)
{
    uint64_t size = needs->page != 0 ? needs->page : qm__host_page_size();
    qm_pages pages[QM_PAGE_SIZES];
    uint64_t bytes = 0;

    qm__host_pages(pages);
    for (const qm_pages *p = pages; p->size != 0; p++)
        if (needs->pages || p->size == size)
            bytes += p->free * p->size * 1024;
    /* With several sizes, some of its memory may be in normal pages. */
    return (needs->pages && bytes > 0) ||
           check_amount("huge pages", "free", bytes, needs->memory, error);
}

/* Hosts overcommit: too little free memory need not keep a guest from running.
 */
static bool
check_memory(qm_trial *t, const char *xml, GError **error)
{
    g_autoptr(qm_needs) needs = NULL;
    struct sysinfo host = {0};
    uint64_t available;

    if (!qm__needs_parse(xml, &needs, error) ||
        !qm__vm_free_memory(t->e->vm, qm__engine_call(t->e, t->e->t.end),
                            &available, error))
        return false;
    if (needs->hugepages)
        return check_huge_pages(needs, error);
    if (t->scratch->pinned)
        return check_amount("memory", "free", available, needs->memory, error);
    if (sysinfo(&host) == 0 &&
        !check_amount("memory", "installed, including swap",
                      (uint64_t) (host.totalram + host.totalswap) *
                          host.mem_unit,
                      needs->memory, error))
        return false;
    available += (uint64_t) host.freeswap * host.mem_unit;
    if (available < needs->memory) {
        g_autofree char *text = shortage("free", available, needs->memory);

        t->doubt = g_strconcat("it may run out of memory: ", text, NULL);
    }
    return true;
}

bool
qm__trial_check_host(qm_trial *t, const char *xml, GError **error)
{
    QM_EACH_IN (const qm_scratch_check, c, t->scratch->checks)
        if (!run_check(t, c, error))
            return qm__fail_prefixed(error, "%s ", c->what);
    return check_memory(t, xml, error);
}
