# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Placement.

src_libqmcore_la_SOURCES += \
	src/rating/balance.c \
	src/rating/balance.h \
	src/rating/capacity.c \
	src/rating/capacity.h \
	src/rating/eligible.c \
	src/rating/eligible.h \
	src/rating/evacuation-time.c \
	src/rating/evacuation-time.h \
	src/rating/facts.c \
	src/rating/facts.h \
	src/rating/host-memory.c \
	src/rating/host-memory.h \
	src/rating/host.c \
	src/rating/host.h \
	src/rating/link-state.c \
	src/rating/link-state.h \
	src/rating/planner-balance.c \
	src/rating/planner-drain.c \
	src/rating/planner-impact.c \
	src/rating/planner-internal.h \
	src/rating/planner.c \
	src/rating/planner.h \
	src/rating/rating.c \
	src/rating/rating.h \
	src/rating/readiness.c \
	src/rating/readiness.h \
	src/rating/resolve.c \
	src/rating/resolve.h \
	src/rating/spread-read.c \
	src/rating/spread.c \
	src/rating/spread.h \
	src/rating/uplinks.c \
	src/rating/uplinks.h \
	src/rating/verdict.c \
	src/rating/verdict.h \
	$(NULL)
