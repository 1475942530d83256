/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CPU_H
#define QM_CPU_H

/*
 * CPU models: what each node can give a guest, told in one line, and what all
 * of them can give.
 *
 *   kvm/x86_64/AMD/EPYC-Rome/x2apic,-svm
 *
 * domain type, architecture, vendor, model, features that come on top ("-":
 * that are missing).
 */
#include <stdint.h>
#include <glib.h>
#include <quickmig/error.h>

#define QM_TOLD_CPU "quickmig-cpu" /* the node attribute with that line */

typedef struct {
    char *type, *arch;
    char *xml; /* a <cpu> as libvirt compares it */
} qm_cpu;

/* From what libvirt says of its host-model CPU; NULL: it has none.  Pure. */
char *qm__cpu_line(const char *domain_capabilities);
/* The same of a guest that runs, from its XML: all that libvirt asks of a host
 * on which it is to go on.  NULL: nothing.  Pure. */
char *qm__cpu_line_of_guest(const char *domain_xml);
/* CORRUPT: no such line.  Pure. */
bool qm__cpu_parse(const char *line, qm_cpu *ret, GError **error);
void qm__cpu_clear(qm_cpu *cpu);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_cpu, qm__cpu_clear)
/* Fills @ret only if the guest gets its host's own CPU.  CORRUPT.  Pure. */
bool
qm__cpu_read_passthrough(const char *domain_xml, qm_cpu *ret, GError **error);
/* That host's <cpu>, without the features that @guest disables.  Pure. */
char *qm__cpu_passed_through(const char *host_line, const qm_cpu *guest,
                             GError **error);

/* The best CPU that all of @cpus (qm_cpu *, one at least, of one type and
 * architecture) can be, as libvirt finds.  IO: there is none, or it failed. */
bool qm__cpu_baseline(const char *uri, const GPtrArray *cpus, int64_t deadline,
                      char **ret_cpu_xml, GError **error);

/* Puts it into the domain XML.  What else <cpu> says (topology, NUMA, cache)
 * stays.  Pure. */
bool qm__cpu_set(const char *domain_xml, const char *cpu_xml, char **ret_xml,
                 GError **error);
/* "EPYC-Rome with x2apic, no svm".  Pure; the caller frees. */
char *qm__cpu_describe(const char *cpu_xml);

#endif
