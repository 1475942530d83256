/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SURVEY_H
#define QM_SURVEY_H

/*
 * Shared by survey*.c: what is read, and remembered between two surveys in
 * files below /run/quickmig/survey.
 */
#include <quickmig/vault.h>
#include "pacemaker/cib-given.h"
#include "rating/facts.h"
#include "engine/local.h"
#include "domain/needs.h"
#include "base/timeouts.h"
#include "pacemaker/model/published.h"
#include "rating/spread.h"
#include "domain/edit/netmap.h"
#include "virt/catalog.h"
#include "rating/host.h"
#include "pacemaker/model/cib-model.h"

typedef struct {
    char *resource;
    char *vault;     /* its address; NULL: not configured */
    qm_needs *needs; /* NULL: not known yet */
    bool here;       /* it was started on this node, and has not left */
    qm_local local;  /* when it is here */
    char *problem;   /* with its storage; NULL: none, or not looked at now */
    bool unread;     /* its vault could not be read, and was not tried again */
    char *backup_failure;   /* as in qm_resource */
    int64_t backup_owed_us; /* likewise */
    qm_netmap *map;         /* NULL: its parameter is invalid */
    /* Of its definition; NULL: not known yet. */
    char *digest;
    GPtrArray *references; /* qm_reference, with this node's network names */
    GPtrArray *networks;   /* char *: the vault's names of its networks */
    /* From survey_check(): */
    bool checked;  /* false: there was no time */
    char *missing; /* what it refers to and this host lacks; NULL: nothing */
    char *doubt;   /* the same, but a start may provide it */
    /* From survey_uplinks(): */
    char *no_carrier; /* why one of its networks is down here; NULL: none is */
    bool cut_off;     /* and for long enough to leave */
} survey_vm;

/* Runs a survey in this process, after the one that may be in progress.  It
 * reads the vaults of @resources (NULL-terminated, or NULL) again. */
bool
qm__survey_now(const char *const *resources, int64_t deadline, GError **error);

/* Lines "PROPERTY VALUE" for the reconciler; 0: Pacemaker's default. */
#define QM_SURVEY_LIMITS "limits"

const char *survey_dir(void);
/* The caller frees. */
char *survey_file(const char *dir, const char *resource, const char *suffix);
/* µs; this at most, also if it has expired or there is no such file. */
#define SURVEY_AGE_MAX (86400 * QM_S)
int64_t survey_file_age(const char *dir, const char *name, const char *suffix);
void survey_file_expire(const char *dir, const char *name, const char *suffix);
/* NULL: it cannot be read.  The caller frees. */
char *survey_read(const char *dir, const char *name, const char *suffix);
/* Atomically, for root only; @text NULL removes it.  A failure is ignored. */
void survey_write(const char *dir, const char *name, const char *suffix,
                  const char *text);
/* The next survey_vms_read() reads this VM's vault. */
void survey_vm_expire(const char *dir, const char *resource);

/* Every VM of the cluster, as GPtrArray with a free function set; reads the
 * vaults whose copies are oldest, some at a time. */
GPtrArray *
survey_vms_read(const qm_cib *cib, const qm_given *given, const char *dir,
                const qm_node *self, int64_t deadline);
/* Looks anew: has this node something of it?  @ret_here: it runs here; else it
 * is being started. */
bool survey_vm_look(const survey_vm *vm, bool *ret_here);
/* MB/s of this node's last image; 0: none is known. */
uint32_t survey_rate(const GPtrArray *vms, const char *dir);
/* Median of what reads of a vault's record took lately, µs; 0: none. */
uint32_t survey_latency(const GPtrArray *vms, const char *dir);
/* Fills in what the network carries since the last survey. */
void survey_network(const char *dir, qm_node_facts *facts);
/* How long ago this node told its facts, µs; a day at most, also when it never
 * did. */
int64_t survey_facts_age(const char *dir);
/* It did so now. */
void survey_facts_told(const char *dir);

/* Checks the uplinks of the networks of @vms.  Returns an array of qm_uplink;
 * unref it. */
GPtrArray *survey_uplinks(const GPtrArray *vms, const qm_catalog *catalog,
                          int64_t deadline);

/* What this node did for a VM in this boot, and its record as it was read
 * last. */
typedef struct {
    bool known;        /* it was read at all */
    uint64_t sequence; /* of the newest entry that was counted */
    uint64_t generation, failed_restores;
    qm_state state;
    uint64_t steps[QM_STATE_COUNT][QM_STATE_COUNT]; /* from, to */
    uint64_t pauses, pause_us, last_pause_us;
    uint64_t saved_bytes, restored_bytes;
    uint64_t rate;                    /* of the last image, bytes/s; 0: none */
    int64_t rate_at;                  /* µs since 1970 */
    uint64_t backup_s, backup_failed; /* since 1970, and 0 or 1 */
    int64_t created_us;
    uint64_t backup_overdue; /* 0 or 1; not stored */
} survey_past;

/* Adds what is new in the vault's history to what is kept at @path. */
void survey_past_read(qm_vault *vault, const qm_record *record,
                      uint32_t node_id, const char *path);
bool survey_past_get(const char *dir, const char *resource, survey_past *ret);

/* Which LUN that the VM needs attached this host does not see: a tab and a
 * sentence, which the caller frees; NULL: none. */
char *survey_devices(qm_vault *vault, const char *xml);

/* The file's text; the caller frees. */
char *survey_metrics(const GPtrArray *vms, const char *dir,
                     const qm_node_facts *facts);
/* Readable by all, replaced as a whole.  IO. */
bool survey_metrics_write(const char *path, const char *text, GError **error);

/* survey-files.c: a file in survey_dir() that holds a time; 0: none. */
void survey_write_time(const char *name, const char *suffix, int64_t time);
int64_t survey_read_time(const char *name, const char *suffix);

#endif
