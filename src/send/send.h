/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SEND_H
#define QM_SEND_H

/*
 * A VM on its way from one libvirt host to another, which are no cluster and
 * share no storage.  Each file of this room does one part:
 *
 *   route.c      what travels, where to, and what speaks against it
 *     inspect.c  what the disk images consist of
 *     method.c   how each disk is transferred
 *   way.c        how it gets there; each up to the moment in which the other
 *                host has it all:
 *     carry.c    by copies, over nothing but libvirt's connection
 *     direct.c   by libvirt's own migration
 *     off.c      one that does not run
 *   settle.c     who runs it, and the tidying up: after a move, a failure, a
 *                cancel, and when an earlier command was cut off
 *     delete.c   what is removed from the source host, or blocked there
 */
#include "base/units.h"
#include "operations.h"
#include "rating/rating.h"
#include "send-note.h"
#include "tell.h"
#include "virt-host.h"

#define SEND_HERE "qemu:///system"
#define SEND_HISTORY_STAYS                                                     \
    "libvirt's lists of its snapshots and checkpoints are not sent: the "      \
    "next backup has to be a full one"

typedef enum {
    SEND_BY_COPY, /* saved, copied over libvirt's connection, and loaded */
    SEND_DIRECT,  /* by libvirt's own migration */
} send_way;

typedef struct {
    const qm_op_context *ctx;
    const qm_send_request *request;
    send_host *here;
    send_host *there; /* NULL: it did not answer */
    send_note *note;
    send_tell tell;
    bool emulated;      /* no KVM */
    bool off;           /* it does not run */
    send_way way;       /* else: */
    bool tls;           /* of SEND_DIRECT: libvirt encrypts it, */
    bool ssh;           /* or it goes through SSH */
    char *address;      /* the same: "tcp://host"; NULL: libvirt finds it */
    qm_rating rating;   /* of the other host */
    uint64_t rate;      /* bytes/s to it, measured; 0: not known */
    uint64_t memory;    /* bytes */
    GStrv media;        /* files in its drives that are not there */
    GPtrArray *remarks; /* char *: what is to be known before it begins */
    bool has_history;   /* libvirt lists snapshots or checkpoints of it */
    bool no_way;        /* libvirt's own migration is of no use here, */
    bool no_direct;     /* and is not to be tried */
    int64_t paused_at;  /* monotonic µs; 0: not */
    int64_t pause;      /* how long it was, µs */
} send_job;

void send_job_clear(send_job *job);

/* --- route.c --- */

/* Fills in job->note and what else is to be known, and changes nothing.
 * @domain: here.  REFUSED: it cannot go there. */
bool send_route(send_job *job, virDomainPtr domain, GError **error);

/* --- inspect.c --- */

/* Reads the headers of @disk and completes its backing chain.  REFUSED: an
 * image is not understood, or the destination lacks its secret. */
bool send_inspect(const send_job *job, send_copy *disk, GError **error);

/* --- method.c --- */

/* What a live migration would lose; NULL: nothing.  The caller frees. */
char *send_mirror_obstacle(const send_job *job);
/* @d has its pool.  May rename it, and append its backing images to the list of
 * disks.  REFUSED: no method keeps all of it. */
bool send_choose_method(send_job *job, send_copy *d, GError **error);
/* Is @d mirrored into a copy of its own LUKS header? */
bool send_keeps_luks_header(const send_copy *d);

/* --- host-cpu.c --- */

/* REFUSED: the running guest has the source's CPU, and the destination lacks
 * some of it. */
bool send_check_host_cpu(const send_job *job, const char *xml, GError **error);

/* --- flush.c --- */

/* Makes the uploaded images durable, before the VM opens them. */
bool send_flush(send_job *job, virDomainPtr domain, GError **error);
/* A new name for the domain that does it, and its XML (NULL: see @error). */
char *send_flush_name(void);
char *send_flush_xml(const send_job *job, virDomainPtr domain, const char *name,
                     GError **error);

/* --- destroy.c --- */

typedef enum {
    SEND_OLD_SOURCE,         /* the guest has run at the destination */
    SEND_UNUSED_DESTINATION, /* the guest stays at the source */
    SEND_DISK_HELPER,        /* we started it paused, to merge or flush disks */
} send_destroy_reason;

/* Ends a paused QEMU.  REFUSED: it runs, or @note contradicts @reason. */
bool
send_destroy(const send_note *note, const send_host *host, virDomainPtr domain,
             send_destroy_reason reason, GError **error);

/* --- delete.c --- */

/* Undefines @domain (may be NULL) and, if requested, deletes its disks. */
bool
send_delete_source(const send_job *job, virDomainPtr domain, GError **error);
/* Makes the definition here unstartable, or undoes that.  @domain may be NULL
 * or transient. */
bool send_block_source(const send_job *job, virDomainPtr domain, bool blocked,
                       GError **error);
/* May libvirt delete the UEFI variables and TPM state with the definition? */
bool send_may_delete_firmware(const send_job *job, virDomainPtr domain);

/* --- way.c --- */

/* Sets job->way. */
bool send_choose_way(send_job *job, GError **error);
/* qm__vm_check_live() on a connection of its own. */
bool send_check_live(const send_job *job, char **ret_why, GError **error);

/* --- choose.c --- */

/* The host that suits it best, of those that can take it. */
bool send_choose(send_job *job, virDomainPtr domain, GError **error);
/* What goes where, and what it will cost.  The caller frees. */
char *send_say_route(const send_job *job);

/* --- script.c --- */

/* The commands of virsh that do the same. */
bool send_script(const send_job *job, virDomainPtr domain, char **ret_script,
                 GError **error);

/* --- carry.c --- */

/* All of it is there, paused, and so is the guest here.  Failed: send_settle()
 * is owed in any case. */
bool send_carry(send_job *job, virDomainPtr domain, GError **error);
/* Writes down what will be made there, and makes sure that nothing is in its
 * place: a failure deletes only what is ours. */
bool send_claim(const send_job *job, GError **error);
/* The file that the guest wrote to between two checkpoints, from @n on; 0: the
 * disk. */
bool send_copy_file(send_job *job, send_copy *d, unsigned n, GError **error);
/* The same for all disks. */
bool send_copy_files(send_job *job, unsigned n, GError **error);
/* Notes when each disk there was written last, before the guest may run there:
 * so it can be told whether it has. */
bool send_mark(send_job *job, GError **error);
/* Its XML, as it is there after @rounds checkpoints.  NULL: see @error. */
char *send_xml_there(const send_job *job, virDomainPtr domain, unsigned flags,
                     GError **error);

/* --- off.c --- */

/* The same for one that is off.  Afterwards its event is SEND_HANDED. */
bool send_carry_off(send_job *job, virDomainPtr domain, GError **error);

/* --- direct.c --- */

/* It has left when this returns true, and was let run there.  Its event is
 * SEND_LOOK. */
bool send_carry_direct(send_job *job, virDomainPtr domain, GError **error);

/* --- protect-there.c --- */

/* Is it a cluster's node? */
bool send_check_protect(const send_job *job, GError **error);
/* Hands it to that cluster.  @ret_output: of quickmig protect. */
bool send_protect(const send_job *job, char **ret_output, GError **error);

/* --- cancel-send.c --- */

/* What is written down of the VM with this name or UUID.  false: nothing. */
bool send_note_find(const char *name, send_note **ret);

/* --- settle.c --- */

/* Brings it to an end.  @ret_there: it runs there; else here.  REFUSED: who
 * runs it is not sure, or not as it should be. */
bool
send_settle(send_job *job, send_event event, bool *ret_there, GError **error);

/* --- own-cluster.c --- */

/* REFUSED: Pacemaker runs the VM @name on this host's cluster, or may do so. */
bool
send_check_cluster(const qm_op_context *ctx, const char *name, GError **error);

#endif
