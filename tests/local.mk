# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

# Damages vaults, for tests of the programs that read them.
check_PROGRAMS += tests/functional/vault-poke
tests_functional_vault_poke_SOURCES = tests/functional/vault-poke.c
tests_functional_vault_poke_LDADD = src/libqmcore.la

# A directory vault and its leases on NFS, for functional/nfs.
check_PROGRAMS += tests/functional/nfs-vault-tool
tests_functional_nfs_vault_tool_SOURCES = tests/functional/nfs-vault-tool.c
tests_functional_nfs_vault_tool_LDADD = src/libqmcore.la
check_PROGRAMS += tests/functional/nfs-lease-tool
tests_functional_nfs_lease_tool_SOURCES = tests/functional/nfs-lease-tool.c
tests_functional_nfs_lease_tool_CFLAGS = $(AM_CFLAGS) $(TIRPC_CFLAGS)
tests_functional_nfs_lease_tool_LDADD = src/libqmcore.la
tests_functional_nfs_lease_tool_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=authunix_create

# One step with a libvirt domain, for tests of the library's part for it.
check_PROGRAMS += tests/functional/vm-tool
tests_functional_vm_tool_SOURCES = tests/functional/vm-tool.c
tests_functional_vm_tool_LDADD = src/libqmcore.la

# The library's view of the cluster, one question a run.
check_PROGRAMS += tests/functional/cluster-tool
tests_functional_cluster_tool_SOURCES = tests/functional/cluster-tool.c
tests_functional_cluster_tool_LDADD = src/libqmcore.la

# Where VMs go, told to a CIB on paper.
check_PROGRAMS += tests/functional/spread-tool
tests_functional_spread_tool_SOURCES = tests/functional/spread-tool.c
tests_functional_spread_tool_LDADD = src/libqmcore.la

# Plans of moves, drains and failovers for a CIB file.
check_PROGRAMS += tests/functional/planner-tool
tests_functional_planner_tool_SOURCES = tests/functional/planner-tool.c
tests_functional_planner_tool_LDADD = src/cli/libqmcli.la

# A vault that says who may, and the gate's client.
check_PROGRAMS += tests/functional/gate-tool
tests_functional_gate_tool_SOURCES = tests/functional/gate-tool.c
tests_functional_gate_tool_LDADD = src/libqmcore.la

# Tests, debian/ and Cockpit's page go into a release as they are: as git knows it,
# or, made from a release, what there is but for built files.
dist-hook:
	(cd $(srcdir) && \
	if test -e .git; then git -c safe.directory='*' ls-files tests .ci debian src/cockpit; \
	else find tests .ci debian src/cockpit \( -name .deps -o -name .libs \
	    -o -name .cache -o -name __pycache__ -o -name node_modules \) -prune -o -type f \
	    ! -name '*.o' ! -name '*.lo' ! -name .dirstamp -print; fi | \
	while read -r file; do test ! -e "$$file" || echo "$$file"; done | \
	tar cf - -T -) | (cd $(distdir) && tar xf -)

# One login to one LUN, step by step, for tests of reservations and barriers.
check_PROGRAMS += tests/functional/image-tool
tests_functional_image_tool_SOURCES = tests/functional/image-tool.c
tests_functional_image_tool_LDADD = src/libqmcore.la

check_PROGRAMS += tests/functional/lun-tool
tests_functional_lun_tool_SOURCES = tests/functional/lun-tool.c
tests_functional_lun_tool_LDADD = src/libqmcore.la $(LIBISCSI_LIBS)

# LUNs that the kernel has attached, step by step.
check_PROGRAMS += tests/functional/attached-tool
tests_functional_attached_tool_SOURCES = tests/functional/attached-tool.c
tests_functional_attached_tool_LDADD = src/libqmcore.la
check_PROGRAMS += tests/functional/attached-vm
tests_functional_attached_vm_SOURCES = tests/functional/attached-vm.c
tests_functional_attached_vm_LDADD = src/libqmcore.la $(LIBVIRT_LIBS)

# Unit tests under valgrind.
.PHONY: check-valgrind
check-valgrind: $(check_PROGRAMS)
	QM_BUILD=$(abs_top_builddir) $(srcdir)/tests/sanitize/run valgrind

# The lines that the unit tests and the simulated cluster reach.
.PHONY: coverage
coverage:
	QM_BUILD=$(abs_top_builddir) $(srcdir)/tests/runner/coverage

# Static analysers over all programs.
.PHONY: check-security
check-security:
	QM_SRC=$(abs_top_srcdir) QM_BUILD=$(abs_top_builddir) \
	    $(srcdir)/tests/security/check

# Takeovers under load.
check_PROGRAMS += tests/functional/lun-stress
tests_functional_lun_stress_SOURCES = tests/functional/lun-stress.c
tests_functional_lun_stress_LDADD = src/libqmcore.la

# Preloaded into a target: a slow medium.
check_LTLIBRARIES += tests/functional/slow-pwrite.la
tests_functional_slow_pwrite_la_SOURCES = tests/functional/slow-pwrite.c
tests_functional_slow_pwrite_la_LIBADD = -ldl
# Without a sanitizer, also where all else has one: the target has none.
tests_functional_slow_pwrite_la_CFLAGS = $(GLIB_CFLAGS) -Wall
tests_functional_slow_pwrite_la_LDFLAGS = \
	-module -avoid-version -shared -rpath /nowhere

# Preloaded into a target: a cache that a power cut empties.
check_LTLIBRARIES += tests/functional/lost-cache.la
tests_functional_lost_cache_la_SOURCES = tests/functional/lost-cache.c
tests_functional_lost_cache_la_LIBADD = -ldl
tests_functional_lost_cache_la_CFLAGS = $(GLIB_CFLAGS) -Wall
tests_functional_lost_cache_la_LDFLAGS = \
	-module -avoid-version -shared -rpath /nowhere

# Preloaded into a node's programs: a clock that is wrong.
check_LTLIBRARIES += tests/cluster/skewed-clock.la
tests_cluster_skewed_clock_la_SOURCES = tests/cluster/skewed-clock.c
tests_cluster_skewed_clock_la_CFLAGS = -Wall
tests_cluster_skewed_clock_la_LDFLAGS = \
	-module -avoid-version -shared -rpath /nowhere

# Preloaded into libvirtd: it buffers the stream of a restore.
check_LTLIBRARIES += tests/cluster/buffered-restore.la
tests_cluster_buffered_restore_la_SOURCES = tests/cluster/buffered-restore.c
tests_cluster_buffered_restore_la_CFLAGS = -Wall
tests_cluster_buffered_restore_la_LDFLAGS = \
	-module -avoid-version -shared -rpath /nowhere

# Vaults on LUNs, as several nodes see them.
check_PROGRAMS += tests/functional/vault-lun-test
tests_functional_vault_lun_test_SOURCES = tests/functional/vault-lun-test.c \
	tests/functional/deadline.h
tests_functional_vault_lun_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

# What libiscsi and a target can do, to compare ours with.
check_PROGRAMS += tests/bench/bare-stream
tests_bench_bare_stream_SOURCES = tests/bench/bare-stream.c
tests_bench_bare_stream_LDADD = $(LIBISCSI_LIBS)

# Several nodes against each other.
check_PROGRAMS += tests/functional/lun-race
tests_functional_lun_race_SOURCES = tests/functional/lun-race.c
tests_functional_lun_race_LDADD = src/libqmcore.la

# An image through our own reader and writer; see tests/bench/stream.sh.
check_PROGRAMS += tests/bench/stream
tests_bench_stream_SOURCES = tests/bench/stream.c
tests_bench_stream_LDADD = src/libqmcore.la

# What each step of it costs.
check_PROGRAMS += tests/bench/stream-cost
tests_bench_stream_cost_SOURCES = tests/bench/stream-cost.c
tests_bench_stream_cost_LDADD = src/libqmcore.la

# What a guest's requests cost a gate that serves its queue.
check_PROGRAMS += tests/bench/queue
tests_bench_queue_SOURCES = tests/bench/queue.c
tests_bench_queue_LDADD = src/gate/libqmgate.la
