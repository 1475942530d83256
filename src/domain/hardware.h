/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HARDWARE_H
#define QM_OPS_HARDWARE_H

/*
 * A VM's hardware according to its domain XML, and what prevents its migration.
 * Pure.
 */
#include <stdint.h>
#include <glib.h>
#include "disks.h"

typedef enum {
    QM_OBSTACLE_NOTE,    /* the other nodes need it, too */
    QM_OBSTACLE_DOUBT,   /* works only if the administrator has seen to it */
    QM_OBSTACLE_RESTART, /* its memory cannot be saved: restarts only */
    QM_OBSTACLE_BLOCK,   /* cannot be protected at all */
} qm_obstacle_kind;

typedef struct {
    qm_obstacle_kind kind;
    char *text;
    char *path; /* of the file or device that it is about; NULL: none */
} qm_obstacle;

typedef struct {
    char *kind;   /* "bridge", "network" … */
    char *source; /* its name; NULL: none */
    char *mac, *model;
} qm_hw_nic;

typedef struct {
    char *name, *uuid;
    char *type, *machine, *firmware; /* NULL: not specified */
    char *cpu; /* mode, or model; NULL: the hypervisor's default */
    unsigned vcpus;
    uint64_t memory;      /* bytes */
    GPtrArray *disks;     /* qm_disk */
    GPtrArray *nics;      /* qm_hw_nic */
    GPtrArray *obstacles; /* qm_obstacle, worst first */
} qm_hardware;

/* What becomes of a display that is bound to this address; the caller frees. */
char *qm__display_text(const char *address);

/* Where a file is. */
typedef enum {
    QM_FILE_SHARED,  /* a file system made for several hosts */
    QM_FILE_LOCAL,   /* of this host alone */
    QM_FILE_UNKNOWN, /* cannot be determined here */
} qm_file_place;
typedef qm_file_place (*qm_file_place_fn)(const char *path);

/* By the type of its file system, on this host. */
qm_file_place qm__file_place_here(const char *path);

/* CORRUPT: @xml is no XML.  @place: for files; NULL: all UNKNOWN. */
bool qm__hardware_read(const char *xml, qm_file_place_fn place,
                       qm_hardware **ret, GError **error);
void qm__hardware_free(qm_hardware *h);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_hardware, qm__hardware_free)

/* Their obstacles, worst first. */
void qm__hardware_sort(qm_hardware *h);
const char *qm__obstacle_name(qm_obstacle_kind kind);
/* The worst of them; NOTE when there is none. */
qm_obstacle_kind qm__hardware_worst(const qm_hardware *h);

/* The warning for a VM whose memory cannot be saved; the caller frees. */
char *qm__restart_only_text(const char *why);

#endif
