/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "backup-check.h"
#include "base/share-files.h"
#include "base/xml-query.h"
#include "ops/lookup/vm-report.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/vm/policy.h"
#include "restore-all.h"
#include "virt/vm-define.h"

static void
free_vm(void *data)
{
    qm_lost_vm *vm = data;

    qm__backup_contents_clear(&vm->backup);
    g_clear_pointer(&vm->points, g_ptr_array_unref);
    g_clear_error(&vm->error);
    g_strfreev(vm->as.disks);
    g_strfreev(vm->places);
    g_strfreev(vm->disks);
    g_free(vm->name);
    g_free(vm->resource);
    g_free(vm->settings);
    g_free(vm->node);
    g_free(vm);
}

/* --- the directory ------------------------------------------------------- */

static bool
open_point(qm_lost_vm *vm, const qm_backup_point *p, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;

    qm__backup_contents_clear(&vm->backup);
    vm->backup = (qm_backup_contents){0};
    if (!qm__backup_open(p, &vm->backup, error) ||
        !qm__domxml_parse(vm->backup.definition, &dom, error))
        return false;
    memcpy(vm->uuid, dom->uuid, QM_UUID_LEN);
    return strcmp(dom->name, vm->name) == 0 ||
           qm__refuse(error, "its directory has a backup of %s", dom->name);
}

/* An earlier VM may have had the same name. */
bool
qm__lost_vm_open(qm_session *s, qm_lost_vm *vm, bool thorough, GError **error)
{
    g_auto(qm_checker) checker = {.session = s, .thorough = thorough};
    const char *uuid = NULL;

    for (guint i = vm->points->len; i-- > 0;) {
        qm_backup_point *p = vm->points->pdata[i];
        bool known = thorough && p->damage != NULL;

        uuid = uuid != NULL ? uuid : p->label.uuid;
        if (!qm__same(p->label.uuid, uuid))
            continue;
        if (!qm__point_check(&checker, p, error))
            return false;
        if (p->damage == NULL)
            return open_point(vm, p, error);
        if (!known)
            qm__op_warn(s->ctx, "%s: skipping the damaged backup %s: %s",
                        vm->name, p->id, p->damage);
    }
    return qm__fail(error, QM_ERROR_CORRUPT, "all of its backups are damaged");
}

/* NULL: @name is not a VM's directory. */
static qm_lost_vm *
read_vm(qm_session *s, const char *parent, const char *name)
{
    g_autofree char *dir = g_build_filename(parent, name, NULL);
    qm_lost_vm *vm = g_new0(qm_lost_vm, 1);
    g_autofree char *priority = NULL;
    struct stat st;

    vm->name = g_strdup(name);
    vm->resource = qm__resource_id(name);
    if (qm__file_stat(dir, &st, &vm->error) &&
        (!S_ISDIR(st.st_mode) ||
         (qm__points_find(dir, NULL, &vm->points, &vm->error) &&
          vm->points->len == 0))) {
        free_vm(vm);
        return NULL;
    }
    if (vm->error != NULL || !qm__lost_vm_open(s, vm, false, &vm->error))
        return vm;
    vm->settings = qm__settings_load(s->ctx, dir);
    priority = qm__xml_query(vm->settings, QM_SETTINGS_VALUE("priority"));
    vm->priority = qm__cib_score(priority);
    vm->ran = qm__xml_query_number(vm->backup.xml, "/*/@id[. > 0]") > 0;
    return vm;
}

/* It has a directory under each of its names. */
static void
drop_renamed(const qm_op_context *ctx, GPtrArray *vms)
{
    for (guint i = vms->len; i-- > 0;) {
        const qm_lost_vm *vm = vms->pdata[i];

        QM_EACH_IN (const qm_lost_vm, later, vms) {
            if (vm->error != NULL || later->error != NULL ||
                memcmp(vm->uuid, later->uuid, QM_UUID_LEN) != 0 ||
                later->backup.point->label.time_us <=
                    vm->backup.point->label.time_us)
                continue;
            qm__op_warn(ctx, "skipping %s, which was renamed to %s", vm->name,
                        later->name);
            g_ptr_array_remove_index(vms, i);
            break;
        }
    }
}

/* The newest settings list the VMs that the cluster had last. */
static void
find_removed(const qm_op_context *ctx, const GPtrArray *vms)
{
    g_auto(GStrv) members = NULL;
    const char *newest = NULL;

    QM_EACH_IN (const qm_lost_vm, vm, vms)
        if (qm__xml_query_number(vm->settings, "/*/@time") >
            qm__xml_query_number(newest, "/*/@time"))
            newest = vm->settings;
    members = qm__xml_query_all(newest, "/*/vm/@id");
    QM_EACH_IN (qm_lost_vm, vm, newest != NULL ? vms : NULL) {
        g_autofree char *old = qm__xml_query(vm->settings, "/*/@resource");

        if (qm__strv_has(members, old != NULL ? old : vm->resource))
            continue;
        qm__op_warn(ctx,
                    "%s had left the cluster before the last backup, and will "
                    "not be started; --exclude leaves it out",
                    vm->name);
        vm->ran = false;
    }
}

/* --- the cluster --------------------------------------------------------- */

static bool
find_state(const qm_op_context *ctx, const qm_cib *cib,
           const GPtrArray *present, qm_lost_vm *vm, GError **error)
{
    bool unfinished = qm__settings_are_expected(cib, vm->uuid);
    g_autoptr(qm_vm) domain = NULL;
    unsigned defined;

    QM_EACH_IN (const qm_vm_report, other, present) {
        if (other->error != NULL ||
            memcmp(other->info.uuid, vm->uuid, QM_UUID_LEN) != 0)
            continue;
        g_free(vm->resource);
        vm->resource = g_strdup(other->target->resource);
        vm->state = unfinished ? QM_LOST_UNCONFIGURED : QM_LOST_PRESENT;
        return true;
    }
    QM_EACH_IN (const qm_vm_report, other, present)
        if (other->error != NULL)
            return qm__refuse(
                error, "it may be resource %s, whose vault cannot be read: %s",
                other->target->resource, other->error->message);
    if (!unfinished)
        return true;
    if (!qm__op_open_vm(ctx, NULL, vm->uuid, &domain, error) ||
        !qm__vm_defined(domain, qm__op_deadline(ctx), &defined, error))
        return false;
    vm->state = defined != 0 ? QM_LOST_DEFINED : QM_LOST_MISSING;
    return true;
}

/* "OLD=NEW" for each node that @settings names, with the cluster's spelling.
 * Case does not matter in node names. */
static GStrv
map_nodes(GStrv map, const qm_cib *cib, const char *settings)
{
    g_auto(GStrv) names = qm__xml_query_all(settings, QM_SETTINGS_NODES);
    GStrv pairs = NULL;

    QM_EACH_STRING (old, names) {
        g_autofree char *prefix = g_strconcat(old, "=", NULL), *pair = NULL;
        const char *new = old;
        char **m = map;

        while (m != NULL && *m != NULL &&
               g_ascii_strncasecmp(*m, prefix, strlen(prefix)) != 0)
            m++;
        if (m != NULL && *m != NULL)
            new = *m + strlen(prefix);
        if (qm__cib_node(cib, new) != NULL)
            new = qm__cib_node(cib, new)->name;
        pair = g_strconcat(prefix, new, NULL);
        qm__strv_append(&pairs, pair);
    }
    return pairs;
}

/* A resource that came from VirtualDomain was not named after its VM. */
static void
rename_settings(const qm_restore_all_request *request, const qm_cib *cib,
                const GPtrArray *vms)
{
    g_auto(GStrv) ids = NULL;

    QM_EACH_IN (const qm_lost_vm, vm, vms) {
        g_autofree char *old = qm__xml_query(vm->settings, "/*/@resource");
        g_autofree char *own = g_strconcat(old, "=", vm->resource, NULL);
        g_autofree char *home = g_strconcat(
            QM_HOME_PREFIX, old, "=" QM_HOME_PREFIX, vm->resource, NULL);

        qm__strv_extend(&ids, old != NULL ? QM_ARGV(own, home) : NULL);
    }
    QM_EACH_IN (qm_lost_vm, vm, vms) {
        g_autofree char *old = g_steal_pointer(&vm->settings);
        g_auto(GStrv) nodes = map_nodes(request->nodes, cib, old);

        if (old != NULL) /* it has been parsed before */
            (void) qm__settings_rename(
                old, &(qm_renames){nodes, request->networks, ids},
                &vm->settings, NULL);
    }
}

static int
by_priority(const void *a, const void *b)
{
    const qm_lost_vm *const *one = a, *const *other = b;

    return (int) ((*other)->priority - (*one)->priority);
}

bool
qm__lost_vms_find(qm_session *s, const qm_restore_all_request *request,
                  const qm_cib *cib, GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) vms = g_ptr_array_new_with_free_func(free_vm);
    g_autoptr(GPtrArray) present = NULL;
    g_auto(GStrv) names = NULL;
    qm_lost_vm *found;

    if (!qm__dir_list(request->dir, &names, error) ||
        !qm__vm_reports_all(s->ctx, &present, error))
        return false;
    QM_EACH_STRING (name, request->exclude)
        if (!qm__strv_has(names, name))
            return qm__fail_usage(error, "%s has no VM %s to exclude",
                                  request->dir, name);
    QM_EACH_STRING (name, names)
        if (*name != '.' &&
            (request->exclude == NULL ||
             !qm__strv_has(request->exclude, name)) &&
            (found = read_vm(s, request->dir, name)) != NULL)
            g_ptr_array_add(vms, found);
    if (vms->len == 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s has no backups",
                        request->dir);
    drop_renamed(s->ctx, vms);
    find_removed(s->ctx, vms);
    qm__vm_reports_read(s->ctx, present);
    QM_EACH_IN (qm_lost_vm, vm, vms)
        if (vm->error == NULL)
            (void) find_state(s->ctx, cib, present, vm, &vm->error);
    rename_settings(request, cib, vms);
    g_ptr_array_sort(vms, by_priority);
    *ret = g_steal_pointer(&vms);
    return true;
}
