# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Pacemaker and corosync.

src_libqmcore_la_SOURCES += \
	src/pacemaker/attribute-batch.c \
	src/pacemaker/attribute-batch.h \
	src/pacemaker/backup-failure.c \
	src/pacemaker/backup-failure.h \
	src/pacemaker/backup-schedule.c \
	src/pacemaker/backup-schedule.h \
	src/pacemaker/carrier-ties.c \
	src/pacemaker/carrier.c \
	src/pacemaker/carrier.h \
	src/pacemaker/change.c \
	src/pacemaker/change.h \
	src/pacemaker/cib-copy.c \
	src/pacemaker/cib-copy.h \
	src/pacemaker/cib-given.c \
	src/pacemaker/cib-given.h \
	src/pacemaker/cib-load.c \
	src/pacemaker/cib-news.c \
	src/pacemaker/cib-news.h \
	src/pacemaker/cib.c \
	src/pacemaker/cib.h \
	src/pacemaker/cluster-attributes.c \
	src/pacemaker/cluster-attributes.h \
	src/pacemaker/cluster-capacity.c \
	src/pacemaker/cluster-daemons.c \
	src/pacemaker/cluster-gone.c \
	src/pacemaker/cluster-identity.c \
	src/pacemaker/cluster-noted.c \
	src/pacemaker/cluster-noted.h \
	src/pacemaker/cluster.c \
	src/pacemaker/cluster.h \
	src/pacemaker/corosync-state.c \
	src/pacemaker/corosync-state.h \
	src/pacemaker/drain-record.c \
	src/pacemaker/drain-record.h \
	src/pacemaker/edit/agent-swap.c \
	src/pacemaker/edit/agent-swap.h \
	src/pacemaker/edit/inherit.c \
	src/pacemaker/edit/inherit.h \
	src/pacemaker/edit/draft.c \
	src/pacemaker/edit/draft.h \
	src/pacemaker/edit/elements.c \
	src/pacemaker/edit/elements.h \
	src/pacemaker/edit/managed-property.c \
	src/pacemaker/edit/managed-property.h \
	src/pacemaker/edit/stop-hold.c \
	src/pacemaker/edit/stop-hold.h \
	src/pacemaker/edit/temporary.c \
	src/pacemaker/edit/temporary.h \
	src/pacemaker/edit/vm-complete.c \
	src/pacemaker/edit/vm-complete.h \
	src/pacemaker/edit/vm-config.c \
	src/pacemaker/edit/vm-config.h \
	src/pacemaker/edit/vm-settings.c \
	src/pacemaker/edit/vm-settings.h \
	src/pacemaker/edit/vm-size.c \
	src/pacemaker/edit/vm-size.h \
	src/pacemaker/fail-count.c \
	src/pacemaker/fail-count.h \
	src/pacemaker/failover.c \
	src/pacemaker/failover.h \
	src/pacemaker/fence-devices.c \
	src/pacemaker/fence-devices.h \
	src/pacemaker/fence-watch.c \
	src/pacemaker/fence-watch.h \
	src/pacemaker/history-entries.c \
	src/pacemaker/history-entries.h \
	src/pacemaker/internal.h \
	src/pacemaker/model/arena.c \
	src/pacemaker/model/arena.h \
	src/pacemaker/model/cib-lookup.c \
	src/pacemaker/model/cib-model.h \
	src/pacemaker/model/cib-parse.c \
	src/pacemaker/model/list.h \
	src/pacemaker/model/published.c \
	src/pacemaker/model/published.h \
	src/pacemaker/model/status-model.c \
	src/pacemaker/model/status-model.h \
	src/pacemaker/nfs-clients.c \
	src/pacemaker/nfs-clients.h \
	src/pacemaker/node-keys.c \
	src/pacemaker/node-keys.h \
	src/pacemaker/patch.c \
	src/pacemaker/patch.h \
	src/pacemaker/placement.c \
	src/pacemaker/placement.h \
	src/pacemaker/pool-config.c \
	src/pacemaker/pool-config.h \
	src/pacemaker/migration-history.c \
	src/pacemaker/migration-history.h \
	src/pacemaker/probe-history.c \
	src/pacemaker/probe-history.h \
	src/pacemaker/quorum.c \
	src/pacemaker/quorum.h \
	src/pacemaker/read-cache.c \
	src/pacemaker/read-cache.h \
	src/pacemaker/rest.c \
	src/pacemaker/rest.h \
	src/pacemaker/sbd-local.c \
	src/pacemaker/sbd.c \
	src/pacemaker/sbd.h \
	src/pacemaker/settle.c \
	src/pacemaker/settle.h \
	src/pacemaker/simulate/effect-cause.c \
	src/pacemaker/simulate/effect-cause.h \
	src/pacemaker/simulate/effect.c \
	src/pacemaker/simulate/effect.h \
	src/pacemaker/simulate/loop.c \
	src/pacemaker/simulate/loop.h \
	src/pacemaker/simulate/related.c \
	src/pacemaker/simulate/related.h \
	src/pacemaker/simulate/schedule-apply.c \
	src/pacemaker/simulate/schedule.c \
	src/pacemaker/simulate/schedule.h \
	src/pacemaker/simulate/simulation.c \
	src/pacemaker/simulate/simulation.h \
	src/pacemaker/stalled-recovery.c \
	src/pacemaker/stalled-recovery.h \
	src/pacemaker/status-cache.c \
	src/pacemaker/status-cache.h \
	src/pacemaker/stop-all.c \
	src/pacemaker/stop-all.h \
	src/pacemaker/tool.c \
	src/pacemaker/verdict.c \
	src/pacemaker/verdict.h \
	$(NULL)

# Makes the calls of Pacemaker's libraries, and links nothing else.
helper_PROGRAMS += src/pacemaker/quickmig-pcmk
src_pacemaker_quickmig_pcmk_SOURCES = \
	src/pacemaker/client/client-cib.c \
	src/pacemaker/client/client-controller.c \
	src/pacemaker/client/client-fencer.c \
	src/pacemaker/client/client-main.c \
	src/pacemaker/client/client-serve.c \
	src/pacemaker/client/client.h \
	$(NULL)
src_pacemaker_quickmig_pcmk_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
src_pacemaker_quickmig_pcmk_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
src_pacemaker_quickmig_pcmk_LDADD = $(PACEMAKER_LIBS) $(LIBXML_LIBS) $(GLIB_LIBS)
