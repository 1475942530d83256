# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Pacemaker and corosync.

src_libqmcore_la_SOURCES += \
	src/cluster/carrier-ties.c \
	src/cluster/carrier.c \
	src/cluster/carrier.h \
	src/cluster/cib-given.c \
	src/cluster/cib-given.h \
	src/cluster/cib-news.c \
	src/cluster/cib-news.h \
	src/cluster/cib-read.c \
	src/cluster/cib-read.h \
	src/cluster/cib.c \
	src/cluster/cluster-attributes.c \
	src/cluster/cluster-capacity.c \
	src/cluster/cluster-daemons.c \
	src/cluster/cluster-fencing.c \
	src/cluster/cluster-gone.c \
	src/cluster/cluster-internal.h \
	src/cluster/cluster-noted.c \
	src/cluster/cluster.c \
	src/cluster/cluster.h \
	src/cluster/fail-count.c \
	src/cluster/fail-count.h \
	src/cluster/failover.c \
	src/cluster/failover.h \
	src/cluster/placement.c \
	src/cluster/placement.h \
	src/cluster/rest.c \
	src/cluster/rest.h \
	src/cluster/settle.c \
	src/cluster/settle.h \
	$(NULL)
