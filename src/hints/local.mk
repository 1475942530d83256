# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Messages between nodes.

src_libqmcore_la_SOURCES += \
	src/hints/clocks.c \
	src/hints/clocks.h \
	src/hints/hints.c \
	src/hints/hints.h \
	src/hints/job.c \
	src/hints/job.h \
	src/hints/pace.c \
	src/hints/pace.h \
	src/hints/peer.c \
	src/hints/peer.h \
	src/hints/seal.c \
	src/hints/seal.h \
	src/hints/storage-word.c \
	src/hints/storage-word.h \
	$(NULL)
