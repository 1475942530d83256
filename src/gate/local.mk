# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quickmig-gate: one process a disk.  Everything but main() is a library, so
# that the unit tests can link it.

noinst_LTLIBRARIES += src/gate/libqmgate.la
src_gate_libqmgate_la_SOURCES = \
	src/gate/admit.c \
	src/gate/admit.h \
	src/gate/chatter.c \
	src/gate/chatter.h \
	src/gate/clients.c \
	src/gate/control.c \
	src/gate/control.h \
	src/gate/fence.c \
	src/gate/fence.h \
	src/gate/gate.c \
	src/gate/gate.h \
	src/gate/keeper.c \
	src/gate/keeper.h \
	src/gate/loop.c \
	src/gate/loop.h \
	src/gate/merge.c \
	src/gate/nbd.c \
	src/gate/nbd.h \
	src/gate/parts.c \
	src/gate/paths.c \
	src/gate/paths.h \
	src/gate/queue.c \
	src/gate/request.c \
	src/gate/request.h \
	src/gate/resize.c \
	src/gate/right.c \
	src/gate/right.h \
	src/gate/sandbox.c \
	src/gate/sandbox.h \
	src/gate/serve.c \
	src/gate/session.c \
	src/gate/session.h \
	src/gate/settings.c \
	src/gate/settings.h \
	src/gate/shared-memory.c \
	src/gate/shared-memory.h \
	src/gate/states.c \
	src/gate/states.h \
	src/gate/trouble.c \
	src/gate/unflushed.c \
	src/gate/unflushed.h \
	src/gate/vhost-blk.c \
	src/gate/vhost-internal.h \
	src/gate/vhost-memory.c \
	src/gate/vhost-ring.c \
	src/gate/vhost-wire.c \
	src/gate/vhost-wire.h \
	src/gate/vhost.c \
	src/gate/vhost.h \
	src/gate/virtqueue.c \
	src/gate/virtqueue.h \
	$(NULL)
src_gate_libqmgate_la_LIBADD = src/libqmcore.la \
	$(SECCOMP_LIBS) $(CAPNG_LIBS)

helper_PROGRAMS += src/gate/quickmig-gate
src_gate_quickmig_gate_SOURCES = src/gate/main.c
src_gate_quickmig_gate_LDADD = src/gate/libqmgate.la
