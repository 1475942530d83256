# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# libvirt and the guest agent.

src_libqmcore_la_SOURCES += \
	src/guest/agent-reply.c \
	src/guest/agent-reply.h \
	src/guest/converge.c \
	src/guest/converge.h \
	src/guest/cpu-baseline.c \
	src/guest/disk-host.c \
	src/guest/disk-host.h \
	src/guest/disk-stand-in.c \
	src/guest/disk-stand-in.h \
	src/guest/health-report.c \
	src/guest/health-report.h \
	src/guest/health.c \
	src/guest/health.h \
	src/guest/inventory.c \
	src/guest/inventory.h \
	src/guest/live.c \
	src/guest/live.h \
	src/guest/pools.c \
	src/guest/pools.h \
	src/guest/state-file.c \
	src/guest/state-file.h \
	src/guest/virt-open.c \
	src/guest/virt-open.h \
	src/guest/vm-agent.c \
	src/guest/vm-busy.c \
	src/guest/vm-busy.h \
	src/guest/vm-call.c \
	src/guest/vm-checkpoints.c \
	src/guest/vm-checkpoints.h \
	src/guest/vm-crash.c \
	src/guest/vm-crash.h \
	src/guest/vm-define.c \
	src/guest/vm-define.h \
	src/guest/vm-devices.c \
	src/guest/vm-devices.h \
	src/guest/vm-host.c \
	src/guest/vm-internal.h \
	src/guest/vm-job.c \
	src/guest/vm-live.c \
	src/guest/vm-orphan.c \
	src/guest/vm-ping.c \
	src/guest/vm-ping.h \
	src/guest/vm-resize.c \
	src/guest/vm-resize.h \
	src/guest/vm-room.c \
	src/guest/vm-room.h \
	src/guest/vm-scratch.c \
	src/guest/vm-scratch.h \
	src/guest/vm-states.c \
	src/guest/vm-states.h \
	src/guest/vm-tpm.c \
	src/guest/vm-tpm.h \
	src/guest/vm.c \
	src/guest/vm.h \
	$(NULL)
