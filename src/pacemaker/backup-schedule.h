/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_BACKUP_SCHEDULE_H
#define QM_PACEMAKER_BACKUP_SCHEDULE_H

/*
 * The cluster's backup schedule: cluster properties that Pacemaker ignores.
 * Times are µs since 1970, and days are those of the local time zone.  Pure.
 */
#include "pacemaker/edit/draft.h"

#define QM_BANDWIDTH_MIN (1 << 20) /* a smaller one lacks its unit */

typedef struct {
    char *directory;
    char *scratch;   /* for rehearsals; may be NULL */
    GStrv exclude;   /* resources */
    unsigned minute; /* of the day */
    unsigned days;   /* bit 0: Monday */
    unsigned keep, keep_daily, keep_weekly, keep_monthly;
    uint64_t bandwidth; /* of all nodes, bytes a second; 0: no limit */
    bool rehearse;
    int64_t since_us;
} qm_backup_schedule;

/* A list of "NAME=VALUE"; NULL: there is no schedule.  The caller frees. */
GStrv qm__backup_schedule_get(const qm_cib *cib);
/* Replaces it.  @settings may be NULL. */
void qm__backup_schedule_put(qm_draft *d, GStrv settings);

/* INVALID.  Clear @ret in any case. */
bool qm__backup_schedule_parse(GStrv settings, qm_backup_schedule *ret,
                               GError **error);
/* False: the cluster has none that is valid. */
bool qm__backup_schedule_read(const qm_cib *cib, qm_backup_schedule *ret);
void qm__backup_schedule_clear(qm_backup_schedule *s);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_backup_schedule, qm__backup_schedule_clear)

/* Its last start up to @now (0: none yet), and its next one. */
int64_t qm__backup_schedule_last(const qm_backup_schedule *s, int64_t now);
int64_t qm__backup_schedule_next(const qm_backup_schedule *s, int64_t now);

/* By @now, a VM should have a backup from this time on.  Never 0. */
int64_t qm__backup_schedule_owed(const qm_backup_schedule *s, int64_t now);
/* @owed_us 0: no schedule covers the VM.  @backup_us 0: it has none. */
bool qm__backup_is_overdue(int64_t owed_us, int64_t created_us,
                           int64_t backup_us, int64_t now);

#endif
