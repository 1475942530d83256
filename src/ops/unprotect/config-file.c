/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * VirtualDomain boots whatever this file holds, and takes a VM without it for
 * stopped.  While quickmig runs the VM, the file becomes outdated, and in
 * libvirt's directory it is replaced and deleted with the working copy.
 *
 * Invariant: before VirtualDomain has the resource again, every node that may
 * run the VM has its current definition there, and no other in libvirt.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include "base/share-files.h"
#include "base/share.h"
#include "config-file.h"
#include "domain/edit/marks.h"
#include "domain/objects.h"
#include "engine/definition/working-copy.h"
#include "ops/lookup/pool.h"
#include "pacemaker/carrier.h"
#include "pacemaker/cib.h"
#include "pacemaker/model/published.h"
#include "pacemaker/simulate/related.h"
#include "virt/vm-define.h"

typedef struct {
    const char *node, *path;
    const char *xml;
    const char *hypervisor;
    bool dry_run;
} request;

typedef struct {
    bool reached;
    bool has_it; /* false: Pacemaker has mounted its file system elsewhere */
} result;

/* --- on one node --------------------------------------------------------- */

static bool
keep_waiting(void *deadline, GError **error)
{
    return !qm__passed(*(int64_t *) deadline) ||
           qm__fail(error, QM_ERROR_TIMEOUT, "its file system does not answer");
}

/* What the administrator wrote stays beside it.  So do the file's permissions,
 * unless that would reveal a display's password. */
static bool
replace(const qm_op_context *ctx, const char *path, const char *xml,
        GError **error)
{
    g_autofree char *backup = g_strconcat(path, ".old", NULL);
    int64_t deadline = qm__op_deadline(ctx);
    g_autoptr(qm_secret_text) old = NULL;
    struct stat like;
    size_t length;

    if (!qm__file_stat(path, &like, error))
        return false;
    if (like.st_mode == 0)
        return qm__file_write(path, xml, strlen(xml), error);
    if (!qm__file_load(path, &old, &length, error))
        return false;
    if (strcmp(old, xml) == 0)
        return true;
    return (qm__mark_is_set(old, QM_MARK_COPY) ||
            qm__file_write(backup, old, length, error)) &&
           qm__file_write(path, xml, strlen(xml), error) &&
           (strstr(xml, "passwd=") != NULL ||
            qm__file_flush(path, &like, keep_waiting, &deadline, error));
}

static bool
try_out(const char *path, const char *xml, const qm_domxml *dom, GError **error)
{
    g_autofree char *trial = g_strconcat(path, ".trial", NULL);
    g_autofree char *name = qm__vd_name_of(path);
    g_autoptr(qm_secret_text) old = NULL;
    g_autoptr(qm_domxml) other = NULL;

    if (name != NULL && strcmp(name, dom->name) != 0 &&
        !(qm__file_load(path, &old, NULL, NULL) &&
          qm__domxml_parse(old, &other, NULL) &&
          memcmp(other->uuid, dom->uuid, QM_UUID_LEN) == 0))
        return qm__refuse(error, "it defines another VM, %s", name);
    return qm__file_write(trial, xml, strlen(xml), error) &&
           qm__file_remove(trial, error);
}

/* libvirt's hook refuses a VM that it has a working copy of, and
 * save_config_on_stop would write an outdated definition into the file. */
static bool
forget_definition(const qm_op_context *ctx, const request *r,
                  const qm_domxml *dom, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;
    unsigned defined;

    if (!qm__op_open_vm(ctx, r->hypervisor, dom->uuid, &vm, error) ||
        !qm__vm_defined(vm, qm__op_deadline(ctx), &defined, error))
        return false;
    if (r->dry_run)
        return true;
    if (!qm__vm_undefine(vm, qm__op_deadline(ctx), error))
        return false;
    qm__copy_state_remove(dom->uuid);
    return true;
}

static bool
is_unmounted(const qm_op_context *ctx, const char *path)
{
    g_autoptr(GPtrArray) carriers = qm__storage_resources(ctx);
    g_autofree char *dir = g_path_get_dirname(path);

    return carriers != NULL && qm__carrier_missing(carriers, dir) != NULL;
}

static bool
give(const qm_op_context *ctx, const request *r, result *ret, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_lock) lock = NULL;
    g_autofree char *path = NULL;

    if (!qm__domxml_parse(r->xml, &dom, error) ||
        (!r->dry_run && !qm__lock_vm(ctx, dom->uuid, &lock, error)) ||
        !forget_definition(ctx, r, dom, error))
        return false;
    if (is_unmounted(ctx, r->path))
        return true;
    path = qm__path_resolve_new(r->path);
    if (path == NULL)
        return qm__refuse(error, "its directory: %s", g_strerror(errno));
    ret->has_it = r->dry_run ? try_out(path, r->xml, dom, error)
                             : replace(ctx, path, r->xml, error);
    return ret->has_it;
}

/* A request that cannot be passed on is run on the caller's node. */
static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const request *r = in;
    result *ret = out;
    qm_node self;

    if (!qm__this_node(&self, error))
        return false;
    if (g_ascii_strcasecmp(self.name, r->node) != 0)
        return qm__refuse(error, "this is not %s", r->node);
    ret->reached = true;
    return r->xml != NULL ? give(ctx, r, ret, error)
                          : qm__refuse(error, "the request has no definition");
}

const qm_remote_op qm__remote_config_file = {
    .name = "config file",
    .run = run_here,
    .request = QM_FIELDS(
        QM_FIELD(TEXT, request, node), QM_FIELD(TEXT, request, path),
        QM_FIELD(TEXT, request, xml), QM_FIELD(TEXT, request, hypervisor),
        QM_FIELD(PLAIN, request, dry_run)),
    .result = QM_FIELDS(QM_FIELD(PLAIN, result, reached),
                        QM_FIELD(PLAIN, result, has_it)),
    .request_size = sizeof(request),
    .result_size = sizeof(result),
};

/* --- on all -------------------------------------------------------------- */

/* When in doubt, as with a rule, it may. */
static bool
may_run_on(const qm_cib *cib, const char *id, const char *node)
{
    bool allowed = qm__cib_flag(cib, "symmetric-cluster", true);

    QM_EACH (c, cib->constraints) {
        if (c->type != QM_LOCATION ||
            (c->node != NULL && g_ascii_strcasecmp(c->node, node) != 0) ||
            qm__constraint_is_generated(c->id, id) ||
            !qm__location_applies(cib, c, id))
            continue;
        if (c->node != NULL && qm__cib_score(c->score) == -QM_SCORE_INFINITY)
            return false;
        allowed |= qm__cib_score(c->score) >= 0;
    }
    return allowed && qm__is_discovered_on(cib, id, node);
}

static bool
is_shared(const qm_cib *cib, const char *path)
{
    g_autoptr(GPtrArray) carriers = qm__carriers(cib);
    g_autoptr(GPtrArray) pools = qm__pools_of(cib);

    return qm__file_place_here(path) == QM_FILE_SHARED ||
           qm__pools_share(pools, path) ||
           qm__carrier_providing(carriers, path, QM_DRBD_LINKS) != NULL;
}

/* VirtualDomain finds the VM's name with grep, on a line of its own. */
static char *
as_file(const char *xml)
{
    g_autoptr(GRegex) name = g_regex_new("\\A(.*?)\\s*(<name>[^<]*</name>)\\s*",
                                         G_REGEX_DOTALL, 0, NULL);

    return g_regex_match_simple("^ *<name>.*</name>$", xml, G_REGEX_MULTILINE,
                                0)
               ? g_strdup(xml)
               : g_regex_replace(name, xml, -1, 0, "\\1\n  \\2\n  ", 0, NULL);
}

static bool
give_to(const qm_unprotect_result *r, const qm_cib *cib, const char *node,
        bool dry_run, bool *any, GError **error)
{
    const char *id = r->target->resource, *path = r->before->config;
    g_autoptr(qm_secret_text) xml = as_file(r->xml);
    const request asked = {node, path, xml, r->target->hypervisor, dry_run};
    g_autoptr(qm_told) told = qm__told_read(cib);
    g_autoptr(GError) why = NULL;
    result there = {0};

    if ((qm__same(node, r->self.name) || qm__told_is_online(told, node)) &&
        qm__remote_run_on(r->ctx, &qm__remote_config_file, node, &asked, &there,
                          &why)) {
        *any |= there.has_it;
        return true;
    }
    if (!there.reached && is_shared(cib, path))
        return true;
    if (!may_run_on(cib, id, node)) {
        if (!dry_run)
            qm__op_warn(r->ctx, "copy %s to %s before you allow %s there", path,
                        node, id);
        return true;
    }
    return qm__refuse(
        error,
        "VirtualDomain needs the definition of %s in %s on %s, which cannot "
        "get it: %s.  Fix that, or keep the VM off that node: crm_resource "
        "--resource %s --ban --node %s",
        r->info.name, path, node,
        there.reached                       ? why->message
        : why == NULL                       ? "it is offline or in standby"
        : why->code == QM_ERROR_UNSUPPORTED ? "it has an older quickmig"
                                            : "no quickmigd answers there",
        id, node);
}

static bool
give_to_all(const qm_unprotect_result *r, bool dry_run, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    bool any = false;

    if (r->before->config == NULL)
        return qm__refuse(error, "template " QM_BEFORE_PREFIX "%s lacks config",
                          r->target->resource);
    if (!qm__op_cib(r->ctx, &cib, error))
        return false;
    QM_EACH (n, cib->nodes)
        if (!n->remote && !give_to(r, cib, n->name, dry_run, &any, error))
            return false;
    return any || qm__refuse(error,
                             "no node can write the definition of %s to %s: "
                             "start the resource that mounts it",
                             r->info.name, r->before->config);
}

bool
qm__config_files_check(const qm_unprotect_result *r, GError **error)
{
    return give_to_all(r, true, error);
}

bool
qm__config_files_write(const qm_unprotect_result *r, GError **error)
{
    return give_to_all(r, false, error);
}
