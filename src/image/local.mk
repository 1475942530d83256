# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# The memory image.

src_libqmcore_la_SOURCES += \
	src/image/image-ahead.c \
	src/image/image-ahead.h \
	src/image/image-check.c \
	src/image/image-chunk.c \
	src/image/image-codec.c \
	src/image/image-codec.h \
	src/image/image-crew.c \
	src/image/image-crew.h \
	src/image/image-crypt.c \
	src/image/image-crypt.h \
	src/image/image-depth.c \
	src/image/image-depth.h \
	src/image/image-intake.c \
	src/image/image-intake.h \
	src/image/image-outlet.c \
	src/image/image-outlet.h \
	src/image/image-pack.c \
	src/image/image-pack.h \
	src/image/image-pages.c \
	src/image/image-pages.h \
	src/image/image-parcel.c \
	src/image/image-parcel.h \
	src/image/image-read.c \
	src/image/image-ring.c \
	src/image/image-ring.h \
	src/image/image-scrub.c \
	src/image/image-scrub.h \
	src/image/image-write.c \
	src/image/image-xml.c \
	src/image/image-xml.h \
	src/image/image.h \
	src/image/room.c \
	src/image/room.h \
	src/image/stream-head.c \
	src/image/stream-head.h \
	src/image/stream-internal.h \
	src/image/stream-pump.c \
	src/image/stream.c \
	src/image/stream.h \
	$(NULL)
