/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Snapshots and checkpoints send no event, but libvirt stores every change in a
 * file.  Where those files are is not documented, so nothing is cached for a
 * domain whose files are not found.
 */
#include "config.h"
#include <stdint.h>
#include <sys/stat.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "summary-cache.h"
#include "vm-copy.h"

#define KEPT_FOR (30 * QM_S)

enum { STATUS, DEFINITION };

static const struct {
    const char *dir, *suffix;
} files[] = {
    [STATUS] = {QM_LIBVIRT_STATUS_DIR, ".xml"},
    [DEFINITION] = {"/etc/libvirt/qemu", ".xml"},
    {"/var/lib/libvirt/qemu/snapshot", ""},
    {"/var/lib/libvirt/qemu/checkpoint", ""},
};

static GHashTable *summaries; /* by version_of() */
static int64_t expires;

/* NULL: unknown. */
static char *
version_of(virDomainPtr domain, bool active)
{
    const char *name = virDomainGetName(domain);
    size_t needed = active ? STATUS : DEFINITION;
    g_autoptr(GString) version = g_string_new(name);

    for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
        g_autofree char *path =
            g_strconcat(files[i].dir, "/", name, files[i].suffix, NULL);
        struct stat st = {0};

        if (stat(path, &st) < 0 && i == needed)
            return NULL;
        g_string_append_printf(version, "/%ju %jd.%ld", (uintmax_t) st.st_ino,
                               (intmax_t) st.st_ctim.tv_sec,
                               st.st_ctim.tv_nsec);
    }
    return g_string_free(g_steal_pointer(&version), FALSE);
}

char *
qm__domain_summary_cached(virDomainPtr domain, bool active)
{
    g_autofree char *version = version_of(domain, active);
    char *summary;

    if (version == NULL)
        return qm__domain_summary(domain);
    if (qm__passed(expires)) {
        g_clear_pointer(&summaries, g_hash_table_unref);
        summaries =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
        expires = qm__deadline_in(KEPT_FOR);
    }
    summary = g_hash_table_lookup(summaries, version);
    if (summary == NULL) {
        summary = qm__domain_summary(domain);
        g_hash_table_insert(summaries, g_steal_pointer(&version), summary);
    }
    return g_strdup(summary);
}

void
qm__summary_cache_flush(void)
{
    expires = 0;
}
