# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Domain XML.

src_libqmvault_la_SOURCES += \
	src/domain/cpu-check.c \
	src/domain/cpu-check.h \
	src/domain/cpu.c \
	src/domain/cpu.h \
	src/domain/cpuset.c \
	src/domain/cpuset.h \
	src/domain/dac-label.c \
	src/domain/dac-label.h \
	src/domain/devices.c \
	src/domain/devices.h \
	src/domain/disk-edit.c \
	src/domain/disk-edit.h \
	src/domain/disk-storage.c \
	src/domain/disk-storage.h \
	src/domain/domxml-bound.c \
	src/domain/domxml-direct.h \
	src/domain/domxml-gates.c \
	src/domain/domxml-internal.h \
	src/domain/domxml-leave.c \
	src/domain/domxml-leave.h \
	src/domain/domxml-queues.c \
	src/domain/domxml-queues.h \
	src/domain/domxml-text.c \
	src/domain/domxml-text.h \
	src/domain/domxml.c \
	src/domain/domxml.h \
	src/domain/firmware.c \
	src/domain/firmware.h \
	src/domain/fit-internal.h \
	src/domain/fit-pins.c \
	src/domain/fit.c \
	src/domain/fit.h \
	src/domain/genid.c \
	src/domain/genid.h \
	src/domain/layers.c \
	src/domain/layers.h \
	src/domain/machine-type.c \
	src/domain/machine-type.h \
	src/domain/marks.c \
	src/domain/marks.h \
	src/domain/needs-copy.c \
	src/domain/needs-copy.h \
	src/domain/needs.c \
	src/domain/needs.h \
	src/domain/netmap.c \
	src/domain/netmap.h \
	src/domain/pending.c \
	src/domain/pending.h \
	src/domain/pins.c \
	src/domain/pins.h \
	src/domain/rbd-source.c \
	src/domain/rbd-source.h \
	src/domain/references.c \
	src/domain/references.h \
	src/domain/scratch-disks.c \
	src/domain/scratch-probe.c \
	src/domain/scratch.c \
	src/domain/scratch.h \
	src/domain/sources.c \
	src/domain/sources.h \
	src/domain/tpm.c \
	src/domain/tpm.h \
	$(NULL)
