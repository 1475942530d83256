/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a survey keeps for the next one.
 *
 *   RESOURCE.xml    of the vault's domain XML what it needs, without secrets;
 *                   as old as its file
 *   RESOURCE.refs   the vault's address, a digest of the definition, and what
 *                   it refers to (domain/references.h)
 *   RESOURCE.disks  which node alone has its newest data, and why; none: all
 *   RESOURCE.failed why its vault could not be read; as old as the last try
 *   RESOURCE.us     how long its record took to read, µs
 *   RESOURCE.past   what its history says of this node (survey-past.c)
 *   net             bytes so far and when, for the next survey
 *   told            as old as what this node told of itself
 *
 * What has a suffix is of a VM, and goes with it.
 */
#include "config.h"
#include <inttypes.h>
#include <utime.h>
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "survey.h"

/* A clock that was ahead when the host booted has left times that are still to
 * come: nobody knows how old that is. */
int64_t
survey_file_age(const char *dir, const char *name, const char *suffix)
{
    g_autofree char *path = survey_file(dir, name, suffix);
    GStatBuf st;
    int64_t age;

    if (g_stat(path, &st) != 0)
        return SURVEY_AGE_MAX;
    age = g_get_real_time() - (int64_t) st.st_mtime * QM_S;
    return age < 0 ? SURVEY_AGE_MAX : MIN(age, SURVEY_AGE_MAX);
}

const char *
survey_dir(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "survey", NULL);

    return g_intern_string(path);
}

char *
survey_file(const char *dir, const char *resource, const char *suffix)
{
    return g_strconcat(dir, "/", resource, suffix, NULL);
}

/* A copy that cannot be kept is read, or told, again the next time. */
void
survey_write(const char *dir, const char *name, const char *suffix,
             const char *text)
{
    g_autofree char *path = survey_file(dir, name, suffix);

    if (text == NULL)
        (void) g_unlink(path); /* mostly there is none */
    else
        (void) g_file_set_contents_full(
            path, text, -1, G_FILE_SET_CONTENTS_CONSISTENT, 0600, NULL);
}

char *
survey_read(const char *dir, const char *name, const char *suffix)
{
    g_autofree char *path = survey_file(dir, name, suffix);
    char *text;

    return g_file_get_contents(path, &text, NULL, NULL) ? text : NULL;
}

void
survey_file_expire(const char *dir, const char *name, const char *suffix)
{
    static const struct utimbuf long_ago;
    g_autofree char *path = survey_file(dir, name, suffix);

    (void) utime(path, &long_ago); /* a missing one is as old */
}

void
survey_vm_expire(const char *dir, const char *resource)
{
    survey_file_expire(dir, resource, ".xml");
    survey_write(dir, resource, ".failed", NULL);
}

int64_t
survey_facts_age(const char *dir)
{
    return survey_file_age(dir, "told", "");
}

void
survey_facts_told(const char *dir)
{
    survey_write(dir, "told", "", "yes\n");
}

void
survey_write_time(const char *name, const char *suffix, int64_t time)
{
    g_autofree char *text = g_strdup_printf("%" PRIi64, time);

    survey_write(survey_dir(), name, suffix, text);
}

int64_t
survey_read_time(const char *name, const char *suffix)
{
    g_autofree char *text = survey_read(survey_dir(), name, suffix);

    return text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;
}
