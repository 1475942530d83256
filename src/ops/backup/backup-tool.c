/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * During the backup of a running guest, QEMU copies each block to a scratch
 * file before the guest overwrites it.  If that fails, so does the guest's
 * write.  So the backup ends while there is still space.
 */
#include "config.h"
#include "backup-tool.h"
#include <string.h>
#include "base/strv.h"
#include "domain/objects.h"
#include "engine/data/scratch-files.h"
#include "ops/data/tools.h"

/* Without it, a restore has the old data in blocks that the guest has zeroed.
 */
#define WITH_ZEROS "--no-sparse-detection"

static char *
list_read_only(const char *xml)
{
    g_autoptr(GPtrArray) all = NULL;
    GString *targets = g_string_new("none");

    if (qm__disks_parse(xml, &all, NULL))
        QM_EACH_IN (const qm_disk, d, all) {
            if (!d->writable && !d->drive)
                g_string_append_printf(targets, ",%s", d->target);
        }
    return g_string_free(targets, FALSE);
}

/* For a stopped VM it forks qemu-nbd, which locks the images.  That ends with
 * the PID namespace.  It leaves the logs of such programs in TMPDIR. */
static bool
build_command(qm_session *s, const qm_backup_point *p, const char *scratch,
              const char *socket, bool compress, GStrv *argv, GError **error)
{
    const char *uri = s->local.target->hypervisor;
    g_autofree char *excluded = list_read_only(s->xml);
    g_autofree char *domain = g_strconcat("--domain=", s->name, NULL);
    g_autofree char *temporary = g_strconcat("TMPDIR=", scratch, NULL);
    g_autofree char *path = qm__path_with_wrappers();
    g_autofree char *nbdinfo = g_find_program_in_path("nbdinfo");
    const char *level = p->kind == QM_POINT_COPY ? "copy"
                        : p->number > 0          ? "inc"
                                                 : "full";
    bool raw = false, sparse = false;

    if (p->number > 0 &&
        !qm__program_offers(s, "virtnbdbackup", WITH_ZEROS, &sparse, error))
        return false;
    if (!s->running)
        qm__strv_extend(argv, QM_ARGV("unshare", "--pid", "--kill-child"));
    qm__strv_extend(argv,
                    QM_ARGV("env", path, temporary, "virtnbdbackup", domain,
                            "-o", p->dir, "-x", excluded, "-l", level, "-U",
                            uri != NULL ? uri : "qemu:///system", "-f", socket,
                            "--scratchdir", scratch));
    QM_EACH_IN (qm_disk, disk, s->disks)
        raw |= strcmp(disk->format, "raw") == 0;
    if (raw || compress)
        qm__strv_append(argv, raw ? "--raw" : "--compress");
    if (sparse)
        qm__strv_append(argv, WITH_ZEROS);
    if (p->number == 0 && nbdinfo != NULL)
        qm__strv_append(argv, "--qemu"); /* see contrib/nbdinfo */
    return true;
}

bool
qm__backup_tool_run(qm_session *s, const qm_backup_point *p, bool compress,
                    bool *ret_quiesced, GError **error)
{
    g_autofree char *scratch = NULL, *socket = NULL, *output = NULL;
    g_auto(GStrv) argv = NULL;

    if (!qm__scratch_files_prepare(s->local.info.uuid,
                                   s->running ? s->name : NULL, &scratch,
                                   &socket, error) ||
        !build_command(s, p, scratch, socket, compress, &argv, error))
        return false;
    s->scratch_floor = s->running ? qm__scratch_files_floor() : 0;
    if (!qm__session_poll(s, error) ||
        !qm__run_tool(s, "virtnbdbackup", (const char *const *) argv, &output,
                      error))
        return false;
    s->scratch_floor = 0;
    *ret_quiesced = strstr(output, "Freezed [") != NULL;
    if (s->running && !*ret_quiesced && qm__domain_agent_connected(s->xml))
        qm__op_warn(s->ctx,
                    "%s: the guest agent has not frozen the file systems",
                    s->name);
    return true;
}
