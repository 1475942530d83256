/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The same move as a shell script: for those who want to see every step, or to
 * change one.  It has one checkpoint, and says what to do after a failure
 * instead of doing it.
 */
#include "config.h"
#include "disk-users.h"
#include "send.h"
#include "travel-xml.h"

static const char head[] =
    "#!/bin/sh\n"
    "set -eu\n"
    "here() { virsh -q \"$@\"; }\n"
    "there() { virsh -q -c \"$uri\" \"$@\"; }\n"
    "# put FILE POOL NAME: a copy there\n"
    "put() {\n"
    "    there vol-create-as \"$2\" \"$3\" \"$(stat -Lc %s \"$1\")\" "
    "--format raw --allocation 0\n"
    "    there vol-upload --pool \"$2\" \"$3\" \"$1\" --sparse\n"
    "}\n"
    "work=$(mktemp -d)\n"
    "trap 'rm -rf \"$work\"' EXIT\n";

G_GNUC_PRINTF(2, 3)
static void
line(GString *out, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    g_string_append_vprintf(out, format, ap);
    va_end(ap);
    g_string_append_c(out, '\n');
}

static void
set(GString *out, const char *name, const char *value)
{
    g_autofree char *quoted = g_shell_quote(value);

    line(out, "%s=%s", name, quoted);
}

/* A file in $work. */
static void
text(GString *out, const char *name, const char *content)
{
    line(out, "cat >\"$work/%s\" <<'END'\n%s\nEND", name, content);
}

/* put, of overlay @n of each disk. */
static void
put_disks(const send_job *job, unsigned n, GString *out)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *file = send_overlay(d, n);
        g_autofree char *name = send_volume_name(d, n);
        g_autofree char *from = g_shell_quote(file);
        g_autofree char *pool = g_shell_quote(send_pool_of(d, n));
        g_autofree char *to = g_shell_quote(name);

        if (n == 0 || !d->fixed)
            line(out, "put %s %s %s", from, pool, to);
    }
}

static void
make_pools(const send_job *job, GString *out)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *name = g_shell_quote(d->spool);
        g_autofree char *dir = g_shell_quote(d->spool_dir);

        if (d->made)
            line(out,
                 "there pool-info %s >/dev/null 2>&1 || there pool-create-as "
                 "%s dir --target %s --build",
                 name, name, dir);
    }
}

/* One file again, and nothing left. */
static void
merge(const send_job *job, GString *out)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *target = g_shell_quote(d->from->target);
        g_autofree char *pool = g_shell_quote(d->spool);
        g_autofree char *name = send_volume_name(d, 1);
        g_autofree char *volume = g_shell_quote(name);
        g_autofree char *file = send_overlay(d, 1);
        g_autofree char *overlay = g_shell_quote(file);

        if (d->fixed)
            continue;
        line(out,
             "there blockcommit \"$vm\" %s --active --pivot --wait\n"
             "there vol-delete --pool %s %s\n"
             "rm -f %s",
             target, pool, volume, overlay);
    }
}

/* As in flush.c. */
static void
flush_disks(const send_job *job, GString *out)
{
    line(out, "\n# A paused QEMU without a guest flushes the copies.\n"
              "there create \"$work/flush\" --paused");
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *path = send_overlay_there(d, 0);
        g_autofree char *copy = g_shell_quote(path);
        g_autofree char *original = g_shell_quote(d->from->path);

        line(out, "there blockresize \"$flush\" %s \"$(stat -Lc %%s %s)B\"",
             copy, original);
    }
    line(out, "there vol-create-as \"$pool\" \"$memory\" 0 --format raw\n"
              "there save \"$flush\" \"$loaded\"\n"
              "there vol-delete --pool \"$pool\" \"$memory\"");
}

static void
delete_source(const send_job *job, virDomainPtr domain, GString *out)
{
    g_autoptr(send_users) users =
        job->note->delete_disks ? send_users_find(job) : NULL;

    line(out,
         "here undefine \"$vm\" --snapshots-metadata --checkpoints-metadata "
         "--%snvram",
         send_may_delete_firmware(job, domain) ? "" : "keep-");
    for (guint i = 0; users != NULL && i < job->note->disks->len; i++) {
        const send_copy *d = job->note->disks->pdata[i];
        g_autofree char *reason = send_users_of(users, d->from->path);
        g_autofree char *path = g_shell_quote(d->from->path);

        if (reason == NULL)
            line(out, "rm -f %s", path);
        else
            qm__op_warn(job->ctx, "the script does not delete %s: %s",
                        d->from->path, reason);
    }
}

/* The definition names the overlays by now, and must keep them for as long as
 * the guest may resume here. */
static void
block_source(GString *out)
{
    line(out, "\n# It cannot boot here until you remove this with virsh edit.");
    text(out, "block", QM_START_BLOCK);
    line(out, "here dumpxml \"$vm\" --inactive --security-info |\n"
              "    sed \"/^<domain /r $work/block\" >\"$work/blocked\"\n"
              "here define \"$work/blocked\"\n"
              "here autostart \"$vm\" --disable");
}

/* The script can only upload files as they are. */
static bool
check_disks(const send_job *job, GError **error)
{
    if (job->off)
        return qm__refuse(error, "--script needs a running VM");
    QM_EACH_IN (const send_copy, d, job->note->disks)
        if (d->from->backing != NULL || d->from->device || d->flat)
            return qm__refuse(
                error,
                "disk %s of %s is a device, has a backing file or "
                "has to be converted: send it without --script",
                d->from->target, job->note->name);
    return true;
}

static void
write_script(const send_job *job, const char *checkpoint, const char *xml,
             const char *definition, bool live, GString *out)
{
    const send_copy *first = job->note->disks->pdata[0];
    g_autofree char *memory = send_memory_volume(job->note);
    g_autofree char *here = g_build_filename(SEND_IMAGES, memory, NULL);
    g_autofree char *there = g_build_filename(first->spool_dir, memory, NULL);

    set(out, "vm", job->note->name);
    set(out, "uri", job->there->uri);
    set(out, "pool", first->spool);
    set(out, "memory", memory);
    set(out, "file", here);
    set(out, "loaded", there);
    text(out, "checkpoint", checkpoint);
    text(out, "there", xml);
    text(out, "definition", definition);
    make_pools(job, out);
    line(out, "\n# From here on it writes to new files; the old ones are "
              "copied.");
    line(out, "here snapshot-create \"$vm\" \"$work/checkpoint\" --disk-only "
              "--atomic --no-metadata");
    put_disks(job, 0, out);
    flush_disks(job, out);
    line(out, "\n# Its memory; then it is paused here, and virsh resume "
              "continues it.");
    line(out,
         "{\n"
         "    echo \"<domainsnapshot><memory snapshot='external' "
         "file='$file'/><disks>\"\n"
         "    here domblklist \"$vm\" --details | while read -r _ kind disk _; "
         "do\n"
         "        [ \"$kind\" = disk ] && how=manual || how=no\n"
         "        echo \"<disk name='$disk' snapshot='$how'/>\"\n"
         "    done\n"
         "    echo '</disks></domainsnapshot>'\n"
         "} >\"$work/memory\"");
    if (!live)
        line(out, "here suspend \"$vm\"");
    line(out,
         "here snapshot-create \"$vm\" \"$work/memory\" --no-metadata "
         "--atomic%s",
         live ? " --live" : "");
    put_disks(job, 1, out);
    line(out, "put \"$file\" \"$pool\" \"$memory\"\n"
              "there restore \"$loaded\" --xml \"$work/there\" --paused\n"
              "there define \"$work/definition\"");
    if (job->note->persistent)
        block_source(out);
    line(out, "\n# Who resumes it there must not resume it here any more.\n"
              "there resume \"$vm\"\n"
              "here destroy \"$vm\"\n"
              "there vol-wipe --pool \"$pool\" \"$memory\" || :\n"
              "there vol-delete --pool \"$pool\" \"$memory\"\n"
              "shred -n 0 -z \"$file\" || :\n"
              "rm -f \"$file\"");
    if (job->note->persistent)
        line(out, "here define \"$work/old\"");
    merge(job, out);
    if (job->note->autostart)
        line(out, "there autostart \"$vm\"");
}

bool
send_script(const send_job *job, virDomainPtr domain, char **ret_script,
            GError **error)
{
    g_autofree char *now = send_domain_xml(job->here, domain, 0, error);
    g_autofree char *checkpoint = NULL, *xml = NULL, *definition = NULL;
    g_autofree char *why = NULL, *flush = NULL, *old = NULL;
    g_autofree char *flush_name = send_flush_name();
    GString *out;

    if (now == NULL || !check_disks(job, error) ||
        !send_check_live(job, &why, error))
        return false;
    job->note->rounds = 1; /* as it will be */
    checkpoint = send_xml_checkpoint(now, job->note->disks, 1);
    xml = send_xml_there(job, domain, VIR_DOMAIN_XML_MIGRATABLE, error);
    if (xml != NULL)
        definition =
            send_xml_there(job, domain, VIR_DOMAIN_XML_INACTIVE, error);
    job->note->rounds = 0;
    if (definition != NULL)
        flush = send_flush_xml(job, domain, flush_name, error);
    if (flush != NULL)
        old = send_domain_xml(job->here, domain,
                              VIR_DOMAIN_XML_INACTIVE | VIR_DOMAIN_XML_SECURE,
                              error);
    if (old == NULL)
        return false;
    qm__start_block(&old, true);
    out = g_string_new(head);
    text(out, "old", old);
    set(out, "flush", flush_name);
    text(out, "flush", flush);
    write_script(job, checkpoint, xml, definition, why == NULL, out);
    if (job->note->undefine)
        delete_source(job, domain, out);
    *ret_script = g_string_free(out, FALSE);
    return true;
}
