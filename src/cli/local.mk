# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quickmig, the administrator's program.

# Everything but main(), so that tests can call it.
noinst_LTLIBRARIES += src/cli/libqmcli.la
src_cli_libqmcli_la_SOURCES = \
	src/cli/advice.c \
	src/cli/advice.h \
	src/cli/again.c \
	src/cli/again.h \
	src/cli/arrival.c \
	src/cli/arrival.h \
	src/cli/attached-disks.c \
	src/cli/attached-disks.h \
	src/cli/away.c \
	src/cli/away.h \
	src/cli/check.c \
	src/cli/check.h \
	src/cli/cli.h \
	src/cli/cluster-calls.c \
	src/cli/cluster-calls.h \
	src/cli/cluster-status.c \
	src/cli/cluster-status.h \
	src/cli/cmd-attach.c \
	src/cli/cmd-balance.c \
	src/cli/cmd-capacity.c \
	src/cli/cmd-discard.c \
	src/cli/cmd-discover.c \
	src/cli/cmd-doctor.c \
	src/cli/cmd-drain.c \
	src/cli/cmd-history.c \
	src/cli/cmd-hosts.c \
	src/cli/cmd-jobs.c \
	src/cli/cmd-move.c \
	src/cli/cmd-plan.c \
	src/cli/cmd-power.c \
	src/cli/cmd-protect.c \
	src/cli/cmd-resize.c \
	src/cli/cmd-status.c \
	src/cli/cmd-undrain.c \
	src/cli/cmd-unprotect.c \
	src/cli/cmd-vault-cpu.c \
	src/cli/cmd-vault-create.c \
	src/cli/cmd-vault-rebuild.c \
	src/cli/cmd-vault.c \
	src/cli/command.c \
	src/cli/constraints.c \
	src/cli/discard.c \
	src/cli/discard.h \
	src/cli/disks-now.c \
	src/cli/disks-now.h \
	src/cli/editor.c \
	src/cli/editor.h \
	src/cli/firmware.c \
	src/cli/firmware.h \
	src/cli/fleet.c \
	src/cli/fleet.h \
	src/cli/former.c \
	src/cli/former.h \
	src/cli/from-running.c \
	src/cli/hand-back.c \
	src/cli/hand-back.h \
	src/cli/handover.c \
	src/cli/handover.h \
	src/cli/hardware.c \
	src/cli/hardware.h \
	src/cli/input.c \
	src/cli/input.h \
	src/cli/look.c \
	src/cli/look.h \
	src/cli/move-along.c \
	src/cli/move-along.h \
	src/cli/moves.c \
	src/cli/moves.h \
	src/cli/on-node.c \
	src/cli/on-node.h \
	src/cli/options.c \
	src/cli/options.h \
	src/cli/outage.c \
	src/cli/outage.h \
	src/cli/outlook.c \
	src/cli/outlook.h \
	src/cli/power.c \
	src/cli/power.h \
	src/cli/print.c \
	src/cli/print.h \
	src/cli/protect-rate.c \
	src/cli/protect-report.c \
	src/cli/protect-report.h \
	src/cli/protect.c \
	src/cli/protect.h \
	src/cli/protection.c \
	src/cli/protection.h \
	src/cli/reach.c \
	src/cli/reach.h \
	src/cli/standby.h \
	src/cli/status.h \
	src/cli/storage-owner.c \
	src/cli/storage-owner.h \
	src/cli/takeover.c \
	src/cli/takeover.h \
	src/cli/target-role.c \
	src/cli/target-role.h \
	src/cli/ties.c \
	src/cli/ties.h \
	src/cli/virtual-domain.c \
	src/cli/virtual-domain.h \
	src/cli/watch-status.c \
	src/cli/watch.c \
	src/cli/watch.h \
	src/cli/weak-locks.c \
	src/cli/weak-locks.h \
	src/cli/xml-change.c \
	src/cli/xml-change.h \
	$(NULL)
src_cli_libqmcli_la_LIBADD = src/libqmcore.la

sbin_PROGRAMS = src/cli/quickmig
src_cli_quickmig_SOURCES = src/cli/main.c
src_cli_quickmig_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
src_cli_quickmig_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
src_cli_quickmig_LDADD = src/cli/libqmcli.la

dist_bashcompletion_DATA = src/cli/bash-completion/quickmig
