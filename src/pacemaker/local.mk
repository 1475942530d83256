# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Pacemaker and corosync.

src_libqmcore_la_SOURCES += \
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
	src/pacemaker/cluster-fencing.c \
	src/pacemaker/cluster-gone.c \
	src/pacemaker/cluster-noted.c \
	src/pacemaker/cluster.c \
	src/pacemaker/cluster.h \
	src/pacemaker/drain-record.c \
	src/pacemaker/drain-record.h \
	src/pacemaker/fail-count.c \
	src/pacemaker/fail-count.h \
	src/pacemaker/fail-resource.c \
	src/pacemaker/failover.c \
	src/pacemaker/failover.h \
	src/pacemaker/fence-devices.c \
	src/pacemaker/fence-devices.h \
	src/pacemaker/fence-watch.c \
	src/pacemaker/fence-watch.h \
	src/pacemaker/internal.h \
	src/pacemaker/placement.c \
	src/pacemaker/placement.h \
	src/pacemaker/preview.c \
	src/pacemaker/preview.h \
	src/pacemaker/rest.c \
	src/pacemaker/rest.h \
	src/pacemaker/settle.c \
	src/pacemaker/settle.h \
	src/pacemaker/temporary.c \
	src/pacemaker/temporary.h \
	src/pacemaker/tool.c \
	src/pacemaker/vm-config.c \
	src/pacemaker/vm-config.h \
	$(NULL)
