/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU's own migration is unencrypted unless it has certificates.  Whoever
 * reaches a host's libvirt by SSH needs neither those nor an open port: QEMU
 * writes to local sockets, and ssh forwards them.
 *
 * Invariant: only root and QEMU's user can reach the sockets.
 */
#include "config.h"
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/crc32c.h"
#include "base/fail.h"
#include "base/spawn.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "handles.h"
#include "vm.h"
#include "ssh-tunnel.h"

#define POLL_EVERY (10 * QM_MS)
#define SCHEME     "unix://"
/* AppArmor lets a QEMU use LIBVIRT_RUN/…/…NAMED followed by its VM's name. */
#define LIBVIRT_RUN "/run/libvirt/"
#define NAMED       ".tunnelmigrate.dest."

enum { MEMORY, DISKS, SOCKETS };

struct qm_tunnel {
    virConnectPtr hosts[2]; /* those that have the directory; else NULL */
    char *name;             /* of the directory, and of its storage pool */
    char *uris[SOCKETS];
    GPid ssh;   /* 0: none */
    int output; /* a file with what ssh has printed; -1: none */
};

/* --- the command --------------------------------------------------------- */

GStrv
qm__ssh_command(const char *uri, const char *const *options,
                const char *command)
{
    g_autoptr(GUri) u = g_uri_parse(uri, G_URI_FLAGS_NONE, NULL);
    GStrv argv = NULL;
    g_autoptr(GHashTable) given = NULL;
    const char *program, *key, *verify;

    if (g_uri_get_query(u) != NULL)
        given = g_uri_parse_params(g_uri_get_query(u), -1, "&",
                                   G_URI_PARAMS_NONE, NULL);
    if (given == NULL)
        given = g_hash_table_new(g_str_hash, g_str_equal);
    program = g_hash_table_lookup(given, "command");
    key = g_hash_table_lookup(given, "keyfile");
    verify = g_hash_table_lookup(given, "no_verify");
    qm__strv_append(&argv, program != NULL ? program : "ssh");
    qm__strv_extend(&argv, options);
    if (g_uri_get_port(u) > 0)
        qm__strv_take(&argv, g_strdup_printf("-p%d", g_uri_get_port(u)));
    if (g_uri_get_userinfo(u) != NULL)
        qm__strv_extend(&argv, QM_ARGV("-l", g_uri_get_userinfo(u)));
    if (key != NULL)
        qm__strv_extend(&argv, QM_ARGV("-i", key));
    if (verify != NULL && strcmp(verify, "0") != 0)
        qm__strv_append(&argv, "-oStrictHostKeyChecking=no");
    qm__strv_extend(&argv, QM_ARGV("--", g_uri_get_host(u), command));
    return argv;
}

/* ssh's sockets have the label of its process, to which no guest may connect.
 */
bool
qm__tunnel_is_denied(virDomainPtr domain)
{
    virSecurityLabel label = {0};

    return virDomainGetSecurityLabel(domain, &label) == 0 &&
           label.enforcing == 1 && strstr(label.label, ":svirt_") != NULL;
}

/* --- directories --------------------------------------------------------- */

static virStoragePoolPtr
define_pool(virConnectPtr host, const char *name, GError **error)
{
    virStoragePoolPtr pool = virStoragePoolLookupByName(host, name);
    g_autofree char *capabilities = NULL, *xml = NULL;
    uid_t uid;
    gid_t gid;

    if (pool != NULL) /* of a process that was killed */
        return pool;
    capabilities = virConnectGetCapabilities(host);
    if (capabilities == NULL) {
        (void) qm__virt_failed("querying QEMU's user", error);
        return NULL;
    }
    if (!qm__vm_qemu_user_in(capabilities, &uid, &gid, error))
        return NULL;
    xml = g_markup_printf_escaped(
        "<pool type='dir'><name>%s</name><target><path>" LIBVIRT_RUN "%s</path>"
        "<permissions><mode>0700</mode><owner>%u</owner><group>%u</group>"
        "</permissions></target></pool>",
        name, name, (unsigned) uid, (unsigned) gid);
    pool = virStoragePoolDefineXML(host, xml, 0);
    if (pool == NULL)
        (void) qm__virt_failed("defining a storage pool for sockets", error);
    return pool;
}

/* libvirt creates and removes directories only as storage pools.  The pool is
 * undefined at once, or it would outlast a failure of either host. */
static bool
change_directory(virConnectPtr host, const char *name,
                 int (*change)(virStoragePoolPtr, unsigned), GError **error)
{
    g_autoptr(virStoragePool) pool = define_pool(host, name, error);
    bool ok;

    if (pool == NULL)
        return false;
    ok = change(pool, 0) == 0 ||
         qm__virt_failed("creating a directory for sockets", error);
    (void) virStoragePoolUndefine(pool); /* else it is used again next time */
    return ok;
}

/* A name that does not fit a socket's path or ssh's syntax is changed.  That
 * matters only to AppArmor. */
static char *
socket_uri(const char *directory, const char *what, const char *vm)
{
    g_autofree char *name = g_strdup(vm);
    struct sockaddr_un address;

    (void) g_strcanon(name,
                      G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "-_.+@=", '_');
    (void) g_snprintf(address.sun_path, sizeof address.sun_path,
                      LIBVIRT_RUN "%s/%s" NAMED "%s", directory, what, name);
    return g_strconcat(SCHEME, address.sun_path, NULL);
}

static const char *
path_of(const qm_tunnel *t, int which)
{
    return t->uris[which] + strlen(SCHEME);
}

static void
remove_sockets(const qm_tunnel *t)
{
    for (int i = 0; i < SOCKETS; i++)
        (void) unlink(path_of(t, i)); /* there may be none */
}

bool
qm__tunnel_new(virConnectPtr here, virConnectPtr there, const uint8_t *uuid,
               const char *name, qm_tunnel **ret, GError **error)
{
    const virConnectPtr hosts[] = {here, there};
    g_autoptr(qm_tunnel) t = g_new0(qm_tunnel, 1);

    t->output = -1;
    t->name = g_strdup_printf("quickmig-%08x",
                              (unsigned) qm__crc32c(0, uuid, QM_UUID_LEN));
    t->uris[MEMORY] = socket_uri(t->name, "m", name);
    t->uris[DISKS] = socket_uri(t->name, "d", name);
    for (size_t i = 0; i < G_N_ELEMENTS(hosts); i++) {
        if (!change_directory(hosts[i], t->name, virStoragePoolBuild, error))
            return false;
        t->hosts[i] = hosts[i];
    }
    *ret = g_steal_pointer(&t);
    return true;
}

void
qm__tunnel_free(qm_tunnel *t)
{
    if (t == NULL)
        return;
    qm__tunnel_stop(t);
    for (size_t i = 0; i < G_N_ELEMENTS(t->hosts); i++)
        if (t->hosts[i] != NULL) /* at worst it stays until the next time */
            (void) change_directory(t->hosts[i], t->name, virStoragePoolDelete,
                                    NULL);
    for (int i = 0; i < SOCKETS; i++)
        g_free(t->uris[i]);
    g_free(t->name);
    g_free(t);
}

const char *
qm__tunnel_memory(const qm_tunnel *t)
{
    return t->uris[MEMORY];
}

const char *
qm__tunnel_disks(const qm_tunnel *t)
{
    return t->uris[DISKS];
}

/* --- ssh ----------------------------------------------------------------- */

static void
tie_to_parent(void *unused)
{
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void) setpgid(0, 0); /* Ctrl-C may come too late to stop the migration */
}

/* The host's key is known under the name in @uri. */
static void
add_address(GStrv *options, const char *uri, const char *address)
{
    g_autoptr(GUri) login = g_uri_parse(uri, G_URI_FLAGS_NONE, NULL);
    const char *host = g_uri_get_host(login);
    int port = g_uri_get_port(login);

    qm__strv_take(options,
                  g_strconcat("-oHostName=", address + strlen("tcp://"), NULL));
    qm__strv_take(options,
                  port > 0 && port != 22
                      ? g_strdup_printf("-oHostKeyAlias=[%s]:%d", host, port)
                      : g_strconcat("-oHostKeyAlias=", host, NULL));
}

/* @ends: the paths on the other host. */
static bool
start_ssh(qm_tunnel *t, const char *uri, const char *address,
          const char *const ends[SOCKETS], GError **error)
{
    static const char *const fixed[] = {
        "-N",
        "-oBatchMode=yes",
        "-oLogLevel=ERROR",
        "-oControlPath=none", /* a shared connection would outlive it */
        "-oCiphers=^aes256-gcm@openssh.com", /* CPUs accelerate it */
        "-oCompression=no",
        "-oExitOnForwardFailure=yes",
        "-oStreamLocalBindMask=0111", /* the directory restricts access */
        "-oServerAliveInterval=3",
        "-oServerAliveCountMax=4",
        NULL,
    };
    g_auto(GStrv) options = NULL, argv = NULL;
    g_autoptr(GError) why = NULL;

    qm__strv_extend(&options, fixed);
    for (int i = 0; i < SOCKETS; i++)
        qm__strv_take(&options,
                      g_strdup_printf("-L%s:%s", path_of(t, i), ends[i]));
    if (address != NULL)
        add_address(&options, uri, address);
    argv = qm__ssh_command(uri, (const char *const *) options, NULL);
    remove_sockets(t); /* of a process that was killed */
    t->output = qm__input_file("");
    return g_spawn_async_with_fds(
               NULL, argv, NULL,
               G_SPAWN_SEARCH_PATH | G_SPAWN_DO_NOT_REAP_CHILD |
                   G_SPAWN_STDOUT_TO_DEV_NULL,
               tie_to_parent, NULL, &t->ssh, -1, -1, t->output, &why) ||
           qm__fail(error, QM_ERROR_IO, "%s", why->message);
}

bool
qm__tunnel_start(qm_tunnel *t, const char *uri, const char *address,
                 GError **error)
{
    const char *const ends[] = {path_of(t, MEMORY), path_of(t, DISKS)};

    return start_ssh(t, uri, address, ends, error);
}

static bool
cannot_open(const qm_tunnel *t, GError **error)
{
    char text[512] = "";

    if (pread(t->output, text, sizeof text - 1, 0) <= 0)
        (void) g_strlcpy(text, "no answer", sizeof text);
    return qm__fail(error, QM_ERROR_IO,
                    "cannot open an SSH tunnel (%s): it needs a login without "
                    "a password",
                    g_strstrip(g_strdelimit(text, "\r\n", ' ')));
}

/* ssh listens only after it has logged in. */
bool
qm__tunnel_wait(qm_tunnel *t, int64_t deadline, GError **error)
{
    while (!g_file_test(path_of(t, DISKS), G_FILE_TEST_EXISTS)) {
        if (waitpid(t->ssh, NULL, WNOHANG) != 0)
            t->ssh = 0;
        if (t->ssh == 0 || !qm__poll_again(POLL_EVERY, deadline))
            return cannot_open(t, error);
    }
    return true;
}

void
qm__tunnel_stop(qm_tunnel *t)
{
    if (t == NULL || t->output < 0)
        return;
    if (t->ssh > 0 && kill(t->ssh, SIGKILL) == 0)
        (void) waitpid(t->ssh, NULL, 0);
    (void) close(t->output); /* nobody reads it any more */
    t->ssh = 0;
    t->output = -1;
    remove_sockets(t);
}

/* --- testing ------------------------------------------------------------- */

/* sshd refuses to forward only when a socket is used.  Between migrations, only
 * libvirt listens there, as one daemon or the other. */
bool
qm__tunnel_test(virConnectPtr here, virConnectPtr there, const char *uri,
                const char *address, int64_t deadline, GError **error)
{
    static const char *const ends[] = {LIBVIRT_RUN "virtqemud-sock",
                                       LIBVIRT_RUN "libvirt-sock"};
    g_autoptr(qm_tunnel) t = NULL;
    uuid_t id;

    uuid_generate_random(id);
    if (!qm__tunnel_new(here, there, id, "test", &t, error) ||
        !start_ssh(t, uri, address, ends, error) ||
        !qm__tunnel_wait(t, deadline, error))
        return false;
    for (int i = 0; i < SOCKETS; i++) {
        g_autofree char *through =
            g_strconcat("qemu+unix:///system?socket=", path_of(t, i), NULL);
        g_autoptr(virConnect) conn = NULL;

        if (qm__virt_connect(through, false, deadline, &conn, NULL))
            return true;
    }
    return qm__fail(error, QM_ERROR_IO, "its sshd does not forward sockets");
}
