# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# The simulated cluster.

SIM_MODULE = -module -avoid-version -shared -rpath /nowhere -Wl,-z,now

# Preloaded into quickmig's programs.
check_LTLIBRARIES += tests/sim/shim.la
tests_sim_shim_la_SOURCES = \
	tests/sim/shim/clock.c \
	tests/sim/shim/corosync.c \
	tests/sim/shim/files.c \
	tests/sim/shim/host.c \
	tests/sim/shim/local.c \
	tests/sim/shim/local.h \
	tests/sim/shim/page.h \
	tests/sim/shim/virt-domain.c \
	tests/sim/shim/virt-host.c \
	tests/sim/shim/virt.h \
	tests/sim/shim/waits.c \
	tests/sim/shim/wire.c \
	tests/sim/shim/wire.h \
	$(NULL)
tests_sim_shim_la_LIBADD = $(UUID_LIBS) -ldl -lpthread
tests_sim_shim_la_LDFLAGS = $(SIM_MODULE)

# Preloaded into Pacemaker's tools.
check_LTLIBRARIES += tests/sim/clock.la
tests_sim_clock_la_SOURCES = tests/sim/shim/clock.c
tests_sim_clock_la_LDFLAGS = $(SIM_MODULE)

check_PROGRAMS += tests/sim/stand-in
tests_sim_stand_in_SOURCES = tests/sim/shim/stand-in.c tests/sim/shim/wire.c
# Its own flags give it its own wire.o, which libtool does not build.
tests_sim_stand_in_CFLAGS = $(AM_CFLAGS)

SIM_STUBS = virt virt-qemu cpg cmap quorum cib pe_status stonithd iscsi tirpc
EXTRA_tests_sim_stand_in_DEPENDENCIES = tests/sim/stubs/stamp
CLEANFILES += tests/sim/stubs/*
tests/sim/stubs/stamp: tests/sim/make-stub
	$(AM_V_GEN)$(MKDIR_P) tests/sim/stubs && \
	for name in $(SIM_STUBS); do \
	    $(srcdir)/tests/sim/make-stub tests/sim/stubs $$name $(CC) || exit 1; \
	done && touch $@

# The agent with a protection switched off, for sim/oracle.
check_PROGRAMS += tests/sim/unsafe-agent
tests_sim_unsafe_agent_SOURCES = \
	$(resource_agents_VirtualMachine_SOURCES) \
	tests/sim/unsafe-agent.c \
	$(NULL)
tests_sim_unsafe_agent_LDADD = $(resource_agents_VirtualMachine_LDADD)
tests_sim_unsafe_agent_LDFLAGS = \
	$(AM_LDFLAGS) \
	-Wl,--wrap=qm_lifecycle_decide,--wrap=g_cond_wait_until,--wrap=g_dir_open \
	-Wl,--wrap=virGetLastErrorCode,--wrap=virDomainResume,--wrap=qm_lifecycle_owner \
	$(NULL)
