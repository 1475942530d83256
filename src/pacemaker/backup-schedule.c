/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "backup-schedule.h"
#include <string.h>
#include "base/fail.h"
#include "base/parse.h"
#include "base/strv.h"
#include "base/timeouts.h"

#define SET         "quickmig-backup"
#define HOUR        (3600 * QM_S)
#define GRACE       (12 * HOUR)
#define UNSCHEDULED (8 * 24 * HOUR) /* a weekly backup is never late */

static bool
parse_path(const char *text, void *to)
{
    *(char **) to = g_strdup(text);
    return text[0] == '/';
}

static bool
parse_time(const char *text, void *to)
{
    if (!g_regex_match_simple("^([01]?\\d|2[0-3]):[0-5]\\d\\z", text,
                              G_REGEX_RAW, 0))
        return false;
    *(unsigned *) to =
        (unsigned) (60 * g_ascii_strtoull(text, NULL, 10) +
                    g_ascii_strtoull(strchr(text, ':') + 1, NULL, 10));
    return true;
}

/* -1: none. */
static int
day_named(char *name)
{
    static const char *const names[] = {"monday",   "tuesday", "wednesday",
                                        "thursday", "friday",  "saturday",
                                        "sunday"};
    size_t length = strlen(g_strstrip(name));

    for (int day = 0; length >= 3 && day < 7; day++)
        if (g_ascii_strncasecmp(name, names[day], length) == 0)
            return day;
    return -1;
}

static bool
parse_days(const char *text, void *to)
{
    g_auto(GStrv) ranges = g_strsplit(text, ",", 0);
    unsigned *days = to;

    QM_EACH_STRING (range, ranges) {
        char *dash = strchr(range, '-');
        int day, last;

        if (dash != NULL)
            *dash = '\0';
        day = day_named(range);
        last = dash != NULL ? day_named(dash + 1) : day;
        if (day < 0 || last < 0)
            return false;
        for (*days |= 1U << last; day != last; day = (day + 1) % 7)
            *days |= 1U << day;
    }
    return *days != 0;
}

static bool
parse_count(const char *text, void *to)
{
    int64_t count = 0;
    bool ok = qm__parse_number(text, 0, G_MAXINT, &count);

    *(unsigned *) to = (unsigned) count;
    return ok;
}

static bool
parse_bandwidth(const char *text, void *to)
{
    return qm__parse_rate(text, to) && *(uint64_t *) to >= QM_BANDWIDTH_MIN;
}

static bool
parse_flag(const char *text, void *to)
{
    *(bool *) to = qm__cib_bool(text, false);
    return true;
}

static bool
parse_list(const char *text, void *to)
{
    *(GStrv *) to = g_strsplit(text, ",", 0);
    QM_EACH_STRING (name, *(GStrv *) to)
        (void) g_strstrip(name);
    return true;
}

static bool
parse_moment(const char *text, void *to)
{
    return qm__parse_number(text, 0, INT64_MAX, to);
}

#define AT(member) offsetof(qm_backup_schedule, member)

/* The names are stored. */
static const struct {
    const char *name;
    size_t offset;
    bool (*parse)(const char *text, void *to);
    const char *otherwise, *expected;
} table[] = {
    {"directory", AT(directory), parse_path, "", "an absolute path"},
    {"at", AT(minute), parse_time, "01:30", "a time such as 01:30"},
    {"days", AT(days), parse_days, "mon-sun", "days such as mon-fri,sun"},
    {"keep", AT(keep), parse_count, NULL, "a number"},
    {"keep-daily", AT(keep_daily), parse_count, NULL, "a number"},
    {"keep-weekly", AT(keep_weekly), parse_count, NULL, "a number"},
    {"keep-monthly", AT(keep_monthly), parse_count, NULL, "a number"},
    {"bandwidth", AT(bandwidth), parse_bandwidth, NULL, "1M or more"},
    {"exclude", AT(exclude), parse_list, "", "VMs"},
    {"rehearse", AT(rehearse), parse_flag, NULL, "true or false"},
    {"scratch", AT(scratch), parse_path, NULL, "an absolute path"},
    {"since", AT(since_us), parse_moment, NULL, "a number"},
};

GStrv
qm__backup_schedule_get(const qm_cib *cib)
{
    GStrv settings = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autofree char *name = g_strconcat(SET "-", table[i].name, NULL);
        const char *value = qm__cib_property(cib, name);

        if (value != NULL)
            settings = g_environ_setenv(settings, table[i].name, value, TRUE);
    }
    return settings;
}

void
qm__backup_schedule_put(qm_draft *d, GStrv settings)
{
    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autofree char *name = g_strconcat(SET "-", table[i].name, NULL);

        qm__draft_set_property(d, SET, name,
                               qm__strv_value(settings, table[i].name));
    }
}

bool
qm__backup_schedule_parse(GStrv settings, qm_backup_schedule *ret,
                          GError **error)
{
    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        const char *text = qm__strv_value(settings, table[i].name);

        if (text == NULL)
            text = table[i].otherwise;
        if (text != NULL &&
            (!g_utf8_validate(text, -1, NULL) ||
             !table[i].parse(text, (char *) ret + table[i].offset)))
            return qm__fail(
                error, QM_ERROR_INVALID,
                "invalid backup schedule: %s is \"%s\"; expected %s",
                table[i].name, text, table[i].expected);
    }
    return true;
}

bool
qm__backup_schedule_read(const qm_cib *cib, qm_backup_schedule *ret)
{
    g_auto(GStrv) settings = qm__backup_schedule_get(cib);

    return qm__backup_schedule_parse(settings, ret, NULL);
}

void
qm__backup_schedule_clear(qm_backup_schedule *s)
{
    g_free(s->directory);
    g_free(s->scratch);
    g_strfreev(s->exclude);
}

/* --- times --------------------------------------------------------------- */

/* @step: -1 for the last start, 1 for the next.  GLib moves a time that the
 * change to summer time skips, and picks one of those that occur twice. */
static int64_t
find_start(const qm_backup_schedule *s, int64_t now, int step)
{
    g_autoptr(GDateTime) today = g_date_time_new_from_unix_local(now / QM_S);

    for (int n = 0; today != NULL && n <= 7; n++) {
        g_autoptr(GDateTime) day = g_date_time_add_days(today, n * step);
        g_autoptr(GDateTime) start = g_date_time_new_local(
            g_date_time_get_year(day), g_date_time_get_month(day),
            g_date_time_get_day_of_month(day), (int) s->minute / 60,
            (int) s->minute % 60, 0);
        int64_t time = g_date_time_to_unix(start) * QM_S;

        if ((s->days & 1U << (g_date_time_get_day_of_week(day) - 1)) != 0 &&
            (time > now) == (step > 0))
            return time;
    }
    return 0;
}

int64_t
qm__backup_schedule_last(const qm_backup_schedule *s, int64_t now)
{
    int64_t start = find_start(s, now, -1);

    return start >= s->since_us ? start : 0;
}

int64_t
qm__backup_schedule_next(const qm_backup_schedule *s, int64_t now)
{
    return find_start(s, now, 1);
}

int64_t
qm__backup_schedule_owed(const qm_backup_schedule *s, int64_t now)
{
    int64_t start = qm__backup_schedule_last(s, now - GRACE);

    return MAX(start, 1);
}

/* A VM that quickmig has never backed up may have other backups. */
bool
qm__backup_is_overdue(int64_t owed_us, int64_t created_us, int64_t backup_us,
                      int64_t now)
{
    if (owed_us == 0)
        return backup_us != 0 && now - backup_us > UNSCHEDULED;
    return MAX(backup_us, created_us) < owed_us;
}
