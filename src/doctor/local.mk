# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# The checks of quickmig doctor.

src_cli_libqmcli_la_SOURCES += \
	src/doctor/doctor-all.c \
	src/doctor/doctor-attached.c \
	src/doctor/rbd/doctor-ceph.c \
	src/doctor/doctor-cluster.c \
	src/doctor/direct/doctor-direct.c \
	src/doctor/doctor-disks.c \
	src/doctor/doctor-events.c \
	src/doctor/doctor-files.c \
	src/doctor/doctor-gather.c \
	src/doctor/doctor-host.c \
	src/doctor/doctor-load.c \
	src/doctor/doctor-lvm.c \
	src/doctor/doctor-migration.c \
	src/doctor/doctor-nfs.c \
	src/doctor/doctor-node.c \
	src/doctor/doctor-params.c \
	src/doctor/doctor-peers.c \
	src/doctor/doctor-pools.c \
	src/doctor/doctor-readiness.c \
	src/doctor/doctor-sbd.c \
	src/doctor/doctor-secret.c \
	src/doctor/doctor-selinux.c \
	src/doctor/doctor-selinux.h \
	src/doctor/doctor-storage.c \
	src/doctor/doctor-vm.c \
	src/doctor/doctor.c \
	src/doctor/doctor.h \
	src/doctor/finding.c \
	$(NULL)
