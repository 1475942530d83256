# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quickmig send and import.

src_ops_libqmops_la_SOURCES += \
	src/send/cancel-send.c \
	src/send/carry.c \
	src/send/choose.c \
	src/send/delete.c \
	src/send/destroy.c \
	src/send/direct.c \
	src/send/disk-users.c \
	src/send/disk-users.h \
	src/send/flush.c \
	src/send/host-cpu.c \
	src/send/import.c \
	src/send/inspect.c \
	src/send/memory.c \
	src/send/memory.h \
	src/send/merge.c \
	src/send/merge.h \
	src/send/method.c \
	src/send/off.c \
	src/send/operations.h \
	src/send/own-cluster.c \
	src/send/protect-there.c \
	src/send/reader.c \
	src/send/reader.h \
	src/send/route.c \
	src/send/script.c \
	src/send/send-note.c \
	src/send/send-note.h \
	src/send/send.c \
	src/send/send.h \
	src/send/settle.c \
	src/send/source-file.c \
	src/send/source-file.h \
	src/send/target-host.c \
	src/send/target-host.h \
	src/send/tell.c \
	src/send/tell.h \
	src/send/travel-xml.c \
	src/send/travel-xml.h \
	src/send/upload.c \
	src/send/upload.h \
	src/send/virt-host.c \
	src/send/virt-host.h \
	src/send/volume.c \
	src/send/volume.h \
	src/send/way.c \
	src/send/who-runs.c \
	src/send/who-runs.h \
	$(NULL)
