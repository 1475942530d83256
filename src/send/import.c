/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig import: a VM of another hypervisor, which is off, becomes one of
 * this host's libvirt.  virt-v2v reads it and gives its system the drivers that
 * it needs here; the rest is as for any other VM.
 *
 * Invariant: until the VM is defined all that was made is in one directory of
 * its own, which the next import of that name clears.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/plain.h"
#include "base/spawn.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "ops/registry.h"
#include "domain/edit/import-xml.h"
#include "send.h"
#include "target-host.h"
#include "travel-xml.h"
#include "volume.h"

#define LOOK    (120 * QM_S)
#define POLL_US (100 * QM_MS)
#define CLEANUP (30 * QM_S)         /* for virt-v2v, once it is told to exit */
#define SLOWEST (UINT64_C(2) << 20) /* bytes/s, when reading an OVA */
#define STARS   5
#define VSOCK   "/dev/vhost-vsock"

typedef struct {
    const qm_op_context *ctx;
    const qm_import_request *request;
    send_host *here;
    char *name; /* as it will be called */
    char *pool; /* its directory: where the disks go */
    char *work; /* what virt-v2v makes is in there first; */
    int lock;   /* that directory, if it is this command's; -1: not yet */
    char *xml;  /* as it will be defined */
    GPtrArray *disks;
    bool kvm;       /* this host has it */
    GStrv networks; /* of its libvirt */
    char *doubt;    /* what may speak against it; NULL: nothing */
    qm_rating rating;
} importer;

static void
clear(importer *m)
{
    send_host_free(m->here);
    g_free(m->name);
    g_free(m->pool);
    g_free(m->work);
    g_free(m->xml);
    g_strfreev(m->networks);
    g_free(m->doubt);
    g_clear_pointer(&m->disks, g_ptr_array_unref);
}

/* --- what it is ---------------------------------------------------------- */

/* Of a file: how virt-v2v has to read it. */
static const struct {
    const char *suffix, *input, *format;
} kinds[] = {
    {".ova", "ova", NULL},        {".vmx", "vmx", NULL},
    {".xml", "libvirtxml", NULL}, {".vhdx", "disk", "vhdx"},
    {".vhd", "disk", "vpc"},      {".vmdk", "disk", "vmdk"},
    {".qcow2", "disk", "qcow2"},  {".img", "disk", "raw"},
    {".raw", "disk", "raw"},
};

static bool
add_source(const importer *m, GStrv *argv, GError **error)
{
    const char *from = m->request->source, *vm = m->request->name;

    if (strstr(from, "://") != NULL) {
        if (vm == NULL)
            return qm__refuse(error, "specify which VM of %s to import", from);
        qm__strv_extend(argv, QM_ARGV("-ic", from));
        if (m->request->password_file != NULL)
            qm__strv_extend(argv, QM_ARGV("-ip", m->request->password_file));
        qm__strv_append(argv, vm);
        return true;
    }
    if (access(from, R_OK) < 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s: %s", from,
                        g_strerror(errno));
    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++) {
        g_autofree char *lower = g_ascii_strdown(from, -1);

        if (!g_str_has_suffix(lower, kinds[i].suffix))
            continue;
        qm__strv_extend(argv, QM_ARGV("-i", kinds[i].input));
        if (kinds[i].format != NULL)
            qm__strv_extend(argv, QM_ARGV("-if", kinds[i].format));
        qm__strv_append(argv, from);
        return true;
    }
    return qm__refuse(error,
                      "%s: unknown file type: expected .ova, .vmx, .vhdx, "
                      ".vhd, .vmdk, .qcow2, .img, .raw, or a libvirt XML",
                      from);
}

static char *
name_of(const qm_import_request *request)
{
    g_autofree char *base = g_path_get_basename(request->source);
    char *dot = strrchr(base, '.');

    if (request->name != NULL)
        return g_strdup(request->name);
    if (dot != NULL && dot != base)
        *dot = '\0';
    return g_steal_pointer(&base);
}

/* virt-v2v unpacks and checksums a whole OVA before it prints anything. */
static int64_t
source_deadline(const importer *m)
{
    struct stat st;
    uint64_t size =
        stat(m->request->source, &st) == 0 ? (uint64_t) st.st_size : 0;

    return qm__deadline_in(LOOK + qm__transfer_time(size, SLOWEST));
}

/* --- where it goes ------------------------------------------------------- */

static bool
find_pool(importer *m, GError **error)
{
    const char *wanted =
        m->request->pool != NULL ? m->request->pool : "default";
    g_autoptr(GPtrArray) pools = NULL;

    if (!send_pools(m->here, &pools, error))
        return false;
    for (guint i = 0; i < pools->len && m->pool == NULL; i++) {
        const send_pool *p = pools->pdata[i];

        if (strcmp(p->name, wanted) == 0 && p->active && !p->devices)
            m->pool = g_strdup(p->dir);
    }
    if (m->pool == NULL && m->request->pool != NULL)
        return qm__refuse(
            error, "no active file-based storage pool %s on this host", wanted);
    if (m->pool == NULL)
        m->pool = g_strdup(SEND_IMAGES);
    m->work = g_strdup_printf("%s/%s.quickmig-import", m->pool, m->name);
    return true;
}

static bool
check_free(const importer *m, GError **error)
{
    g_autoptr(virDomain) domain = virDomainLookupByName(m->here->conn, m->name);

    if (strchr(m->name, '/') != NULL || strchr(".-", m->name[0]) != NULL)
        return qm__refuse(error, "%s is not a valid VM name", m->name);
    return domain == NULL ||
           qm__refuse(error,
                      "%s has a VM %s already: import it as another one "
                      "(quickmig import SOURCE NAME)",
                      m->here->name, m->name);
}

/* Files only: that is all that virt-v2v makes there. */
static void
clear_work(const importer *m)
{
    QM_EACH_FILE (name, m->work) {
        g_autofree char *path = g_build_filename(m->work, name, NULL);

        (void) unlink(path);
    }
}

static void
drop_work(importer *m)
{
    if (m->lock < 0)
        return;
    clear_work(m);
    (void) rmdir(m->work); /* at worst it stays, and is empty */
    (void) close(m->lock);
    m->lock = -1;
}

/* It may be there: of a command that was killed, or of one at work. */
static bool
make_work(importer *m, GError **error)
{
    if (g_mkdir_with_parents(m->pool, 0711) == 0 &&
        (mkdir(m->work, 0700) == 0 || errno == EEXIST))
        m->lock = open(m->work, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (m->lock < 0)
        return qm__fail(error, QM_ERROR_IO, "%s: %s", m->work,
                        g_strerror(errno));
    if (flock(m->lock, LOCK_EX | LOCK_NB) < 0) {
        (void) close(m->lock);
        m->lock = -1;
        return qm__refuse(error, "%s is being imported already", m->name);
    }
    clear_work(m);
    return true;
}

/* --- virt-v2v ------------------------------------------------------------ */

/* GLib closes the descriptors that it is given in the child, even if they are
 * the standard ones: so it gets copies. */
static int
copy_for_child(int fd)
{
    return fd >= 0 ? fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1) : -1;
}

static bool
start_conversion(const qm_import_request *request, char **argv, pid_t *ret_pid,
                 GError **error)
{
    /* Its own way to start QEMU needs no libvirt that may read the files. */
    g_auto(GStrv) environment = g_environ_setenv(
        g_get_environ(), "LIBGUESTFS_BACKEND", "direct", FALSE);
    g_autoptr(GError) why = NULL;
    GSpawnFlags flags = G_SPAWN_SEARCH_PATH | G_SPAWN_DO_NOT_REAP_CHILD;
    int fds[] = {copy_for_child(request->input_fd),
                 copy_for_child(request->output_fd),
                 copy_for_child(request->output_fd)};

    if (fds[1] < 0)
        flags |= G_SPAWN_STDOUT_TO_DEV_NULL;
    if (fds[2] < 0)
        flags |= G_SPAWN_STDERR_TO_DEV_NULL;
    if (!g_spawn_async_with_fds(NULL, argv, environment, flags, NULL, NULL,
                                ret_pid, fds[0], fds[1], fds[2], &why))
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "virt-v2v could not convert it: %s", why->message);
    for (size_t i = 0; i < G_N_ELEMENTS(fds); i++)
        if (fds[i] >= 0)
            (void) close(fds[i]); /* only a copy */
    return why == NULL;
}

/* A conversion takes as long as its disks need, unless it is cancelled. */
static bool
await_conversion(const importer *m, pid_t pid, GError **error)
{
    int64_t kill_at = 0;
    int status = -1;

    while (waitpid(pid, &status, WNOHANG) == 0) {
        if (kill_at == 0 && qm__op_cancelled(m->ctx)) {
            (void) kill(pid, SIGTERM); /* it may just have exited */
            kill_at = qm__deadline_in(CLEANUP);
        } else if (kill_at != 0 && qm__passed(kill_at)) {
            (void) kill(pid, SIGKILL);
        }
        g_usleep(POLL_US);
    }
    if (!send_go_on(m->ctx, error))
        return false;
    return status == 0 ||
           qm__fail(error, QM_ERROR_IO,
                    "virt-v2v could not convert it: see its messages above");
}

static bool
convert(importer *m, GError **error)
{
    g_auto(GStrv) argv = NULL;
    pid_t pid;

    if (!make_work(m, error))
        return false;
    qm__strv_append(&argv, "virt-v2v");
    if (!add_source(m, &argv, error))
        return false;
    qm__strv_extend(&argv, QM_ARGV("-o", "local", "-of", "qcow2", "-on",
                                   m->name, "-os", m->work));
    return start_conversion(m->request, argv, &pid, error) &&
           await_conversion(m, pid, error);
}

/* --- this host ----------------------------------------------------------- */

static void
look_at_host(importer *m)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    virNetworkPtr *list = NULL;
    int n = virConnectListAllNetworks(m->here->conn, &list, 0);
    char *can = virConnectGetCapabilities(m->here->conn);

    for (int i = 0; i < n; i++) {
        g_strv_builder_add(names, virNetworkGetName(list[i]));
        (void) virNetworkFree(list[i]);
    }
    free(list);
    m->networks = g_strv_builder_end(names);
    m->kvm = can == NULL || strstr(can, "<domain type='kvm'") != NULL;
    free(can);
}

/* Can it run here?  @xml: as for any host; @ret_xml: as it will be here. */
static bool
check_fit(importer *m, const char *xml, char **ret_xml, GError **error)
{
    const qm_import_host host = {
        .kvm = m->kvm,
        .vsock = access(VSOCK, R_OK | W_OK) == 0,
        .networks = (const char *const *) m->networks,
        .map = (const char *const *) m->request->networks};
    g_autofree char *mine = NULL;
    g_auto(send_fit) fit = {0};
    bool ok;

    if (!qm__import_fit(xml, &host, &mine, error) ||
        !send_fit_look(m->here, mine, false, qm__deadline_in(LOOK), &fit,
                       error))
        return false;
    ok = fit.obstacle == NULL ||
         qm__refuse(error, "%s cannot run here: %s%s", m->name, fit.obstacle,
                    fit.network ? " (--network OLD=NEW selects another one)"
                                : "");
    if (ok)
        *ret_xml = g_steal_pointer(&mine);
    g_free(m->doubt);
    m->doubt = g_steal_pointer(&fit.doubt);
    m->rating = fit.rating;
    return ok;
}

/* What virt-v2v tells of a source is for people; as far as it is understood,
 * it is known before the disks are converted whether it can run here. */
static bool
look_at_source(importer *m, char **ret_text, GError **error)
{
    g_auto(GStrv) argv = NULL;
    g_autofree char *why = NULL, *xml = NULL, *here = NULL;
    int code;

    qm__strv_append(&argv, "virt-v2v");
    if (!add_source(m, &argv, error))
        return false;
    qm__strv_append(&argv, "--print-source");
    if (!qm__spawn((const char *const *) argv, source_deadline(m), &code,
                   ret_text, &why, error))
        return false;
    if (code != 0)
        return qm__spawn_failed("virt-v2v", "read the source", code, why,
                                error);
    xml = qm__import_guess(*ret_text, m->name);
    return check_fit(m, xml, &here, error);
}

/* --- the VM -------------------------------------------------------------- */

static bool
read_result(importer *m, GError **error)
{
    g_autofree char *file = g_strdup_printf("%s/%s.xml", m->work, m->name);
    g_autofree char *text = NULL, *here = NULL;
    g_autoptr(GError) why = NULL;
    send_places places = {.there = true};

    if (!g_file_get_contents(file, &text, NULL, &why))
        return qm__fail(error, QM_ERROR_IO, "virt-v2v's result: %s",
                        why->message);
    m->disks = g_ptr_array_new_with_free_func(send_copy_free);
    if (!check_fit(m, text, &here, error) ||
        !send_xml_disks(here, m->disks, error))
        return false;
    QM_EACH_IN (send_copy, d, m->disks) {
        d->dir = g_strdup(m->pool);
        d->to->volume =
            g_strdup_printf("%s-%s.qcow2", m->name, d->from->target);
    }
    places.disks = m->disks;
    return send_xml_place(here, &places, &m->xml, error);
}

/* Never over another file.  @back: those before @n to where they were. */
static bool
move_disks(const importer *m, guint n, bool back, GError **error)
{
    for (guint i = 0; i < n; i++) {
        const send_copy *d = m->disks->pdata[i];
        g_autofree char *there = send_overlay_there(d, 0);

        if (back) {
            (void) rename(there, d->from->path);
        } else if (link(d->from->path, there) < 0) {
            g_set_error(error, QM_ERROR, QM_ERROR_IO, "%s: %s", there,
                        g_strerror(errno));
            (void) move_disks(m, i, true, NULL);
            return false;
        } else {
            (void) unlink(d->from->path);
        }
    }
    return true;
}

static bool
define(const importer *m, GError **error)
{
    if (!move_disks(m, m->disks->len, false, error))
        return false;
    if (send_define(m->here, m->xml, "defining the VM", error))
        return true;
    (void) move_disks(m, m->disks->len, true, NULL);
    return false;
}

/* --- the operation ------------------------------------------------------- */

static bool
confirm(const importer *m, const char *plan, GError **error)
{
    g_autofree char *question = g_strconcat(plan, "Import it?", NULL);

    return qm__op_confirm(m->ctx, question) != QM_ANSWER_NO ||
           qm__refuse(error, "not imported");
}

static bool
import(importer *m, qm_import_result *ret, GError **error)
{
    g_autofree char *source = NULL;

    look_at_host(m);
    if (!check_free(m, error) || !find_pool(m, error) ||
        !look_at_source(m, &source, error))
        return false;
    if (m->doubt != NULL)
        qm__op_warn(m->ctx, "%s", m->doubt);
    ret->plan = g_strdup_printf(
        "%s\n%s suits this host: %.*s%.*s\nIts disks go to %s\n",
        qm__plain_lines(source), m->name, (int) m->rating.stars, "*****",
        STARS - (int) m->rating.stars, ".....", m->pool);
    if (!m->request->dry_run) {
        if (!confirm(m, ret->plan, error))
            return false;
        qm__op_begin_changes(m->ctx);
        if (!convert(m, error) || !read_result(m, error) || !define(m, error))
            return false;
    }
    ret->vm = g_strdup(m->name);
    ret->host = g_strdup(m->here->name);
    ret->stars = m->rating.stars;
    return true;
}

bool
qm__op_import(const qm_op_context *ctx, const qm_import_request *request,
              qm_import_result *ret, GError **error)
{
    g_autofree char *program = g_find_program_in_path("virt-v2v");
    g_autoptr(qm_op_entry) entry = NULL;
    importer m = {.ctx = ctx, .request = request, .lock = -1};
    bool ok;

    if (program == NULL)
        return qm__fail(
            error, QM_ERROR_NOT_FOUND,
            "virt-v2v is missing: install the package of that name");
    m.name = name_of(request);
    if (!request->dry_run)
        entry = qm__op_register("import", m.name);
    ok = send_host_open(SEND_HERE, qm__op_deadline(ctx), &m.here, error) &&
         import(&m, ret, error);
    drop_work(&m);
    clear(&m);
    return ok;
}

void
qm__import_result_clear(qm_import_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->host, g_free);
    g_clear_pointer(&result->plan, g_free);
}
