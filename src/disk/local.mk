# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Disk types.

src_libqmcore_la_SOURCES += \
	src/disk/chain.c \
	src/disk/disk.c \
	src/disk/disk.h \
	src/disk/file/image-sample.c \
	src/disk/file/image-sample.h \
	src/disk/file/path.c \
	src/disk/file/successors.c \
	src/disk/fingerprint-format.c \
	src/disk/fingerprint.c \
	src/disk/fingerprint.h \
	src/disk/image-header.c \
	src/disk/image-header.h \
	src/disk/images.h \
	src/disk/iscsi/iscsi.c \
	src/disk/iscsi/lun-server.c \
	src/disk/iscsi/lun-server.h \
	src/disk/nbd-proto.c \
	src/disk/nbd-proto.h \
	src/disk/nbd-server.c \
	src/disk/nbd-server.h \
	src/disk/network.c \
	src/disk/rbd/rbd-clients.c \
	src/disk/rbd/rbd-tool.c \
	src/disk/rbd/rbd.c \
	src/disk/rbd/rbd.h \
	src/disk/recent-writes.h \
	src/disk/successors.h \
	src/disk/tool-image.c \
	src/disk/tool-image.h \
	$(NULL)
