# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quickmig, the administrator's program.

# Everything but main(), so that tests can call it.
noinst_LTLIBRARIES += src/cli/libqmcli.la
src_cli_libqmcli_la_SOURCES = \
	src/cli/cli.h \
	src/cli/cmd-backup.c \
	src/cli/cmd-balance.c \
	src/cli/cmd-capacity.c \
	src/cli/cmd-cluster.c \
	src/cli/cmd-console.c \
	src/cli/cmd-discard.c \
	src/cli/cmd-discover.c \
	src/cli/cmd-disk.c \
	src/cli/cmd-doctor.c \
	src/cli/cmd-drain.c \
	src/cli/audit.c \
	src/cli/audit.h \
	src/cli/cmd-events.c \
	src/cli/cmd-events.h \
	src/cli/cmd-notify.c \
	src/cli/cmd-history.c \
	src/cli/cmd-hosts.c \
	src/cli/cmd-import.c \
	src/cli/cmd-jobs.c \
	src/cli/cmd-move.c \
	src/cli/cmd-plan.c \
	src/cli/cmd-pool.c \
	src/cli/cmd-power.c \
	src/cli/cmd-protect.c \
	src/cli/cmd-remove.c \
	src/cli/cmd-restore-all.c \
	src/cli/cmd-restore.c \
	src/cli/cmd-schedule.c \
	src/cli/cmd-send.c \
	src/cli/cmd-set.c \
	src/cli/cmd-show.c \
	src/cli/cmd-snapshot.c \
	src/cli/cmd-status.c \
	src/cli/cmd-unprotect.c \
	src/cli/cmd-vault-cpu.c \
	src/cli/cmd-vault-create.c \
	src/cli/cmd-vault-rebuild.c \
	src/cli/cmd-vault.c \
	src/cli/cmd-verify.c \
	src/cli/cmd-vm.h \
	src/cli/command-table.c \
	src/cli/command.c \
	src/cli/editor.c \
	src/cli/editor.h \
	src/cli/effects.c \
	src/cli/effects.h \
	src/cli/handover-print.c \
	src/cli/handover-print.h \
	src/cli/moves.c \
	src/cli/moves.h \
	src/cli/names.c \
	src/cli/names.h \
	src/cli/options.c \
	src/cli/options.h \
	src/cli/print.c \
	src/cli/print.h \
	src/cli/privileges.c \
	src/cli/privileges.h \
	src/cli/shared-options.h \
	src/cli/status-brief.c \
	src/cli/status.h \
	src/cli/watch-status.c \
	$(NULL)
src_cli_libqmcli_la_LIBADD = src/ops/libqmops.la src/libqmcore.la

sbin_PROGRAMS = src/cli/quickmig
src_cli_quickmig_SOURCES = src/cli/main.c
src_cli_quickmig_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
src_cli_quickmig_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
src_cli_quickmig_LDADD = src/cli/libqmcli.la

dist_bashcompletion_DATA = src/cli/bash-completion/quickmig
