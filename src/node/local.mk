# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quickmigd: one per node.

sbin_PROGRAMS += src/node/quickmigd
src_node_quickmigd_SOURCES = \
	src/node/backups.c \
	src/node/backups.h \
	src/node/balance.c \
	src/node/definitions.c \
	src/node/definitions.h \
	src/node/libvirt-events.c \
	src/node/libvirt-events.h \
	src/node/idle-copies.c \
	src/node/idle-copies.h \
	src/node/main.c \
	src/node/measure.c \
	src/node/metrics-failover.c \
	src/node/metrics.c \
	src/node/firmware.c \
	src/node/metrics.h \
	src/node/launcher.c \
	src/node/moves.c \
	src/node/node.h \
	src/node/roles.c \
	src/node/roles.h \
	src/node/runner.c \
	src/node/publish-health.c \
	src/node/publish-health.h \
	src/node/rehearsal-results.c \
	src/node/rehearsal-run.c \
	src/node/rehearsals.c \
	src/node/rehearsals.h \
	src/node/requests.c \
	src/node/requests.h \
	src/node/rbd/stale-guests.c \
	src/node/reconcile/apply.c \
	src/node/reconcile/define.c \
	src/node/reconcile/attributes.c \
	src/node/reconcile/attributes.h \
	src/node/reconcile/guest-end.c \
	src/node/reconcile/guest-end.h \
	src/node/reconcile/host.c \
	src/node/reconcile/decide.c \
	src/node/reconcile/decide.h \
	src/node/reconcile/destinations.c \
	src/node/reconcile/loss-report.c \
	src/node/reconcile/memory.c \
	src/node/reconcile/memory.h \
	src/node/reconcile/migrations.c \
	src/node/reconcile/observe.c \
	src/node/reconcile/pass.h \
	src/node/reconcile/reconcile.c \
	src/node/reconcile/reconcile.h \
	src/node/reconcile/tasks.c \
	src/node/reporter/errand.c \
	src/node/reporter/errand.h \
	src/node/reporter/inspect-cluster.c \
	src/node/reporter/inspect-links.c \
	src/node/reporter/inspect-membership.c \
	src/node/reporter/inspect-restarts.c \
	src/node/reporter/inspect-storage.c \
	src/node/reporter/inspection.c \
	src/node/reporter/inspection.h \
	src/node/reporter/mesh.c \
	src/node/reporter/mesh.h \
	src/node/reporter/node-outages.c \
	src/node/reporter/node-outages.h \
	src/node/reporter/outbox.c \
	src/node/reporter/outbox.h \
	src/node/reporter/replica.c \
	src/node/reporter/replica.h \
	src/node/reporter/reporter.c \
	src/node/reporter/reporter.h \
	src/node/storage.c \
	src/node/survey-check.c \
	src/node/survey-evacuate.c \
	src/node/survey-files.c \
	src/node/survey-limits.c \
	src/node/survey-network.c \
	src/node/survey-past.c \
	src/node/survey-devices.c \
	src/node/survey-publish.c \
	src/node/survey-publish.h \
	src/node/survey-read.c \
	src/node/survey-spread.c \
	src/node/survey.c \
	src/node/survey.h \
	src/node/task.c \
	src/node/task.h \
	src/node/watch.c \
	src/node/worker.c \
	$(NULL)
src_node_quickmigd_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
src_node_quickmigd_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
# libqmcli has src/doctor and src/terminal; the commands are not linked.
src_node_quickmigd_LDADD = resource-agents/libqmagent.la src/cli/libqmcli.la

EXTRA_DIST += src/node/quickmigd.service.in
CLEANFILES += src/node/quickmigd.service
if WITH_SYSTEMD
systemdsystemunit_DATA = src/node/quickmigd.service
endif
src/node/quickmigd.service: src/node/quickmigd.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) src/node && \
	sed 's|@sbindir[@]|$(sbindir)|' \
	    $(srcdir)/src/node/quickmigd.service.in > $@
