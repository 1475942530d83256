# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Operations on VMs and nodes, for any front end.

noinst_LTLIBRARIES += src/ops/libqmops.la
src_ops_libqmops_la_SOURCES = \
	src/ops/arrival.c \
	src/ops/arrival.h \
	src/ops/attached-disks.c \
	src/ops/attached-disks.h \
	src/ops/cluster-retry.c \
	src/ops/cluster-retry.h \
	src/ops/cluster-status.c \
	src/ops/cluster-status.h \
	src/ops/constraints.c \
	src/ops/discard.c \
	src/ops/discard.h \
	src/ops/disk-overrides.c \
	src/ops/disk-overrides.h \
	src/ops/edit-from-running.c \
	src/ops/firmware-transfer.c \
	src/ops/firmware-transfer.h \
	src/ops/forecast.c \
	src/ops/forecast.h \
	src/ops/hand-back.c \
	src/ops/hand-back.h \
	src/ops/handover.c \
	src/ops/handover.h \
	src/ops/hardware.c \
	src/ops/hardware.h \
	src/ops/local-vm.c \
	src/ops/local-vm.h \
	src/ops/op.c \
	src/ops/op.h \
	src/ops/outage.c \
	src/ops/outage.h \
	src/ops/power.c \
	src/ops/power.h \
	src/ops/preflight.c \
	src/ops/preflight.h \
	src/ops/previous-params.c \
	src/ops/previous-params.h \
	src/ops/remote-vault.c \
	src/ops/remote-vault.h \
	src/ops/reprotect.c \
	src/ops/reprotect.h \
	src/ops/resource-defaults.c \
	src/ops/resource-defaults.h \
	src/ops/resource-plan.c \
	src/ops/resource-plan.h \
	src/ops/resource-wait.c \
	src/ops/resource-wait.h \
	src/ops/storage-deps.c \
	src/ops/storage-deps.h \
	src/ops/storage-owner.c \
	src/ops/storage-owner.h \
	src/ops/takeover.c \
	src/ops/takeover.h \
	src/ops/target-role.c \
	src/ops/target-role.h \
	src/ops/transfer-rate.c \
	src/ops/vault-access.c \
	src/ops/vault-access.h \
	src/ops/virtual-domain.c \
	src/ops/virtual-domain.h \
	src/ops/vm-report.c \
	src/ops/vm-report.h \
	src/ops/weak-locks.c \
	src/ops/weak-locks.h \
	src/ops/xml-change.c \
	src/ops/xml-change.h \
	$(NULL)
