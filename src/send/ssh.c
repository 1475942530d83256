/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Who can reach a host's libvirt by SSH can send it anything else that way, as
 * safely, and needs no port there: QEMU sends memory and disks into sockets
 * that ssh carries over.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "virt/vm.h"
#include "ssh.h"

#define OPEN    (30 * QM_S)     /* ssh has so long */
#define LOOK    (20 * 1000)     /* µs */
#define SOCKETS "/run/libvirt/" /* AppArmor lets QEMU make these in there: */
#define NAMED   ".tunnelmigrate.dest."

extern char **environ;

/* --- the command --------------------------------------------------------- */

bool
send_is_ssh(const char *uri)
{
    g_autoptr(GUri) u = g_uri_parse(uri, G_URI_FLAGS_NONE, NULL);
    const char *transport = u != NULL ? strchr(g_uri_get_scheme(u), '+') : NULL;

    return transport != NULL && g_uri_get_host(u) != NULL &&
           (strcmp(transport, "+ssh") == 0 ||
            g_str_has_prefix(transport, "+libssh"));
}

GStrv
send_ssh(const char *uri, const char *const *options, const char *command)
{
    g_autoptr(GUri) u = g_uri_parse(uri, G_URI_FLAGS_NONE, NULL);
    g_autoptr(GStrvBuilder) argv = g_strv_builder_new();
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
    g_strv_builder_add(argv, program != NULL ? program : "ssh");
    for (; *options != NULL; options++)
        g_strv_builder_add(argv, *options);
    if (g_uri_get_port(u) > 0) {
        g_autofree char *port = g_strdup_printf("-p%d", g_uri_get_port(u));

        g_strv_builder_add(argv, port);
    }
    if (g_uri_get_userinfo(u) != NULL) {
        g_strv_builder_add(argv, "-l");
        g_strv_builder_add(argv, g_uri_get_userinfo(u));
    }
    if (key != NULL) {
        g_strv_builder_add(argv, "-i");
        g_strv_builder_add(argv, key);
    }
    if (verify != NULL && strcmp(verify, "0") != 0)
        g_strv_builder_add(argv, "-oStrictHostKeyChecking=no");
    g_strv_builder_add(argv, "--");
    g_strv_builder_add(argv, g_uri_get_host(u));
    if (command != NULL)
        g_strv_builder_add(argv, command);
    return g_strv_builder_end(argv);
}

/* --- directories --------------------------------------------------------- */

/* libvirt makes it: on another host nobody else can.  The pool is never
 * started, so nothing but the directory is there. */
static virStoragePoolPtr
make_dir(const send_host *host, const char *name, const char *dir,
         GError **error)
{
    g_autofree char *xml = NULL;
    virStoragePoolPtr pool = virStoragePoolLookupByName(host->conn, name);
    char *can = virConnectGetCapabilities(host->conn);
    uid_t uid;
    gid_t gid;
    bool ok = can != NULL ? qm__vm_qemu_user_in(can, &uid, &gid, error)
                          : send_failed(host, "querying QEMU's user", error);

    free(can);
    if (ok && pool == NULL) { /* else of a command that was killed */
        xml = g_markup_printf_escaped(
            "<pool type='dir'><name>%s</name><target><path>%s</path>"
            "<permissions><mode>0700</mode><owner>%u</owner><group>%u</group>"
            "</permissions></target></pool>",
            name, dir, (unsigned) uid, (unsigned) gid);
        pool = virStoragePoolDefineXML(host->conn, xml, 0);
    }
    if (ok && pool != NULL && virStoragePoolBuild(pool, 0) == 0)
        return pool;
    if (ok)
        (void) send_failed(host, "creating a directory for sockets", error);
    if (pool != NULL) {
        (void) virStoragePoolUndefine(pool);
        (void) virStoragePoolFree(pool);
    }
    return NULL;
}

static void
drop_dir(virStoragePoolPtr pool)
{
    if (pool == NULL)
        return;
    (void) virStoragePoolDelete(pool, 0); /* at worst empty until a reboot */
    (void) virStoragePoolUndefine(pool);
    (void) virStoragePoolFree(pool);
}

/* --- the tunnel ---------------------------------------------------------- */

struct send_tunnel {
    virStoragePoolPtr here, there;
    char *memory, *disks; /* URIs */
    pid_t ssh;            /* 0: none */
};

const char *
send_tunnel_memory(const send_tunnel *t)
{
    return t->memory;
}

const char *
send_tunnel_disks(const send_tunnel *t)
{
    return t->disks;
}

void
send_tunnel_close(send_tunnel *t)
{
    if (t == NULL)
        return;
    if (t->ssh > 0 && kill(t->ssh, SIGTERM) == 0)
        (void) waitpid(t->ssh, NULL, 0);
    for (int i = 0; i < 2; i++) {
        const char *uri = i == 0 ? t->memory : t->disks;

        if (uri != NULL)
            (void) unlink(uri + strlen("unix://"));
    }
    drop_dir(t->here);
    drop_dir(t->there);
    g_free(t->memory);
    g_free(t->disks);
    g_free(t);
}

/* Ctrl-C is for this command, not for its ssh: it may be too late to stop. */
static bool
start_ssh(send_tunnel *t, char **argv, GError **error)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    int rc;

    (void) posix_spawn_file_actions_init(&files);
    (void) posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null",
                                            O_RDONLY, 0);
    (void) posix_spawn_file_actions_adddup2(&files, STDERR_FILENO,
                                            STDOUT_FILENO);
    (void) posix_spawnattr_init(&attributes);
    (void) posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    rc = posix_spawnp(&t->ssh, argv[0], &files, &attributes, argv, environ);
    (void) posix_spawn_file_actions_destroy(&files);
    (void) posix_spawnattr_destroy(&attributes);
    if (rc == 0)
        return true;
    t->ssh = 0;
    return qm__fail(error, QM_ERROR_IO, "%s: %s", argv[0], g_strerror(rc));
}

/* Its sockets are there when the connection is. */
bool
send_tunnel_wait(send_tunnel *t, GError **error)
{
    int64_t until = qm__deadline_in(OPEN);

    while (access(t->memory + strlen("unix://"), F_OK) < 0 ||
           access(t->disks + strlen("unix://"), F_OK) < 0) {
        bool ended = waitpid(t->ssh, NULL, WNOHANG) != 0;

        if (ended)
            t->ssh = 0;
        if (ended || !qm__poll_again(LOOK, until))
            return qm__fail(
                error, QM_ERROR_IO,
                "cannot open an SSH tunnel: it needs login without a "
                "password, and socket forwarding");
    }
    return true;
}

static bool
open_tunnel(const send_job *job, send_tunnel *t, const char *name,
            const char *dir, GError **error)
{
    const char *memory = t->memory + strlen("unix://");
    const char *disks = t->disks + strlen("unix://");
    g_autofree char *one = g_strdup_printf("-L%s:%s", memory, memory);
    g_autofree char *other = g_strdup_printf("-L%s:%s", disks, disks);
    const char *const options[] = {
        "-N",
        "-oBatchMode=yes",
        "-oLogLevel=ERROR",
        "-oExitOnForwardFailure=yes",
        "-oStreamLocalBindUnlink=yes",
        "-oStreamLocalBindMask=0111", /* the directory is QEMU's alone */
        "-oServerAliveInterval=3",
        "-oServerAliveCountMax=4",
        one,
        other,
        NULL,
    };
    g_auto(GStrv) argv = NULL;

    t->here = make_dir(job->here, name, dir, error);
    t->there = t->here != NULL ? make_dir(job->there, name, dir, error) : NULL;
    if (t->there == NULL)
        return false;
    argv = send_ssh(job->there->uri, options, NULL);
    return start_ssh(t, argv, error);
}

bool
send_tunnel_open(const send_job *job, send_tunnel **ret, GError **error)
{
    const uint8_t *u = job->note->uuid;
    g_autofree char *name =
        g_strdup_printf("quickmig-%02x%02x%02x%02x", u[0], u[1], u[2], u[3]);
    g_autofree char *dir = g_strconcat(SOCKETS, name, NULL);
    send_tunnel *t = g_new0(send_tunnel, 1);
    struct sockaddr_un address;

    t->memory =
        g_strdup_printf("unix://%s/memory" NAMED "%s", dir, job->note->name);
    t->disks =
        g_strdup_printf("unix://%s/disks" NAMED "%s", dir, job->note->name);
    if (strlen(t->memory) - strlen("unix://") >= sizeof address.sun_path) {
        (void) qm__refuse(error, "its name is too long for a tunnel");
    } else if (open_tunnel(job, t, name, dir, error)) {
        *ret = t;
        return true;
    }
    send_tunnel_close(t);
    return false;
}
