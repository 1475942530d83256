# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# ocf:quickmig:VirtualMachine.  The objects are a library of their own, so
# that tests run actions without main(), and quickmigd can fork them.  Pacemaker
# finds the front, and that the agent.

noinst_LTLIBRARIES += resource-agents/libqmagent.la
resource_agents_libqmagent_la_SOURCES = \
	resource-agents/actions.c \
	resource-agents/agent.h \
	resource-agents/define.c \
	resource-agents/failed-monitor.c \
	resource-agents/ignored-failures.c \
	resource-agents/failure.c \
	resource-agents/later.c \
	resource-agents/launch.c \
	resource-agents/launch.h \
	resource-agents/metadata.c \
	resource-agents/run.c \
	resource-agents/stop-params.c \
	resource-agents/watchdog.c \
	$(NULL)
resource_agents_libqmagent_la_LIBADD = src/libqmcore.la

helper_PROGRAMS += resource-agents/VirtualMachine
resource_agents_VirtualMachine_SOURCES = resource-agents/main.c
resource_agents_VirtualMachine_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
resource_agents_VirtualMachine_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
resource_agents_VirtualMachine_LDADD = resource-agents/libqmagent.la

# For quickmig protect and unprotect.
helper_PROGRAMS += resource-agents/quickmig-handover
resource_agents_quickmig_handover_SOURCES = resource-agents/handover.c
resource_agents_quickmig_handover_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
resource_agents_quickmig_handover_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
resource_agents_quickmig_handover_LDADD = resource-agents/libqmagent.la

agent_PROGRAMS = resource-agents/front/VirtualMachine
resource_agents_front_VirtualMachine_SOURCES = \
	resource-agents/front/main.c \
	resource-agents/launch.c \
	$(NULL)
resource_agents_front_VirtualMachine_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
resource_agents_front_VirtualMachine_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)

agent_PROGRAMS += resource-agents/Node
resource_agents_Node_SOURCES = resource-agents/node.c
resource_agents_Node_CFLAGS = $(AM_CFLAGS) $(PIE_CFLAGS)
resource_agents_Node_LDFLAGS = $(AM_LDFLAGS) $(PIE_LDFLAGS)
resource_agents_Node_LDADD = src/libqmcore.la
