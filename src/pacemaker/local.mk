# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Pacemaker and corosync.

src_libqmcore_la_SOURCES += \
	src/pacemaker/attribute-rate.c \
	src/pacemaker/attribute-rate.h \
	src/pacemaker/carrier-ties.c \
	src/pacemaker/carrier.c \
	src/pacemaker/carrier.h \
	src/pacemaker/change.c \
	src/pacemaker/change.h \
	src/pacemaker/cib-given.c \
	src/pacemaker/cib-given.h \
	src/pacemaker/cib-load.c \
	src/pacemaker/cib-news.c \
	src/pacemaker/cib-news.h \
	src/pacemaker/cib-read.c \
	src/pacemaker/cib-read.h \
	src/pacemaker/cib.c \
	src/pacemaker/cib.h \
	src/pacemaker/cluster-attributes.c \
	src/pacemaker/cluster-capacity.c \
	src/pacemaker/cluster-daemons.c \
	src/pacemaker/cluster-gone.c \
	src/pacemaker/cluster-identity.c \
	src/pacemaker/cluster-noted.c \
	src/pacemaker/cluster.c \
	src/pacemaker/cluster.h \
	src/pacemaker/deferred.c \
	src/pacemaker/deferred.h \
	src/pacemaker/drain-record.c \
	src/pacemaker/drain-record.h \
	src/pacemaker/effect-cause.c \
	src/pacemaker/effect-cause.h \
	src/pacemaker/effect.c \
	src/pacemaker/effect.h \
	src/pacemaker/fail-count.c \
	src/pacemaker/fail-count.h \
	src/pacemaker/failover.c \
	src/pacemaker/failover.h \
	src/pacemaker/fence-devices.c \
	src/pacemaker/fence-devices.h \
	src/pacemaker/fence-watch.c \
	src/pacemaker/fence-watch.h \
	src/pacemaker/internal.h \
	src/pacemaker/param-edit.c \
	src/pacemaker/param-edit.h \
	src/pacemaker/nfs-clients.c \
	src/pacemaker/nfs-clients.h \
	src/pacemaker/placement-edit.c \
	src/pacemaker/placement-edit.h \
	src/pacemaker/placement.c \
	src/pacemaker/placement.h \
	src/pacemaker/pool-config.c \
	src/pacemaker/pool-config.h \
	src/pacemaker/probe-history.c \
	src/pacemaker/probe-history.h \
	src/pacemaker/quorum.c \
	src/pacemaker/quorum.h \
	src/pacemaker/related.c \
	src/pacemaker/related.h \
	src/pacemaker/rest.c \
	src/pacemaker/rest.h \
	src/pacemaker/schedule-apply.c \
	src/pacemaker/schedule.c \
	src/pacemaker/schedule.h \
	src/pacemaker/settle.c \
	src/pacemaker/settle.h \
	src/pacemaker/simulation.c \
	src/pacemaker/simulation.h \
	src/pacemaker/stop-hold.c \
	src/pacemaker/stop-hold.h \
	src/pacemaker/temporary.c \
	src/pacemaker/temporary.h \
	src/pacemaker/tool.c \
	src/pacemaker/vm-config.c \
	src/pacemaker/vm-config.h \
	src/pacemaker/vm-size.c \
	src/pacemaker/vm-size.h \
	$(NULL)

# Makes the calls of Pacemaker's libraries, and links nothing else.
helper_PROGRAMS += src/pacemaker/quickmig-pcmk
src_pacemaker_quickmig_pcmk_SOURCES = \
	src/pacemaker/client-cib.c \
	src/pacemaker/client-controller.c \
	src/pacemaker/client-fencer.c \
	src/pacemaker/client-main.c \
	src/pacemaker/client.h \
	$(NULL)
src_pacemaker_quickmig_pcmk_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
src_pacemaker_quickmig_pcmk_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
src_pacemaker_quickmig_pcmk_LDADD = $(PACEMAKER_LIBS) $(LIBXML_LIBS) $(GLIB_LIBS)
