# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# LUNs and reservations.

src_libqmvault_la_SOURCES += \
	src/storage/alua.c \
	src/storage/alua.h \
	src/storage/attached-pr.c \
	src/storage/attached.c \
	src/storage/attached.h \
	src/storage/barrier.c \
	src/storage/ceph-internal.h \
	src/storage/ceph-library.c \
	src/storage/ceph-library.h \
	src/storage/ceph-stream.c \
	src/storage/ceph.c \
	src/storage/ceph.h \
	src/storage/iov.c \
	src/storage/iov.h \
	src/storage/iscsi-login.c \
	src/storage/iscsi-login.h \
	src/storage/iscsi-pdu.h \
	src/storage/iscsi-text.c \
	src/storage/iscsi-text.h \
	src/storage/iscsi-wire-in.c \
	src/storage/iscsi-wire-internal.h \
	src/storage/iscsi-wire.c \
	src/storage/iscsi-wire.h \
	src/storage/libiscsi-login.c \
	src/storage/libiscsi-login.h \
	src/storage/libiscsi-tap.c \
	src/storage/libiscsi-tap.h \
	src/storage/lun-attached.c \
	src/storage/lun-command.c \
	src/storage/lun-internal.h \
	src/storage/lun-lanes.c \
	src/storage/lun-lanes.h \
	src/storage/lun-libiscsi.c \
	src/storage/lun-limits.c \
	src/storage/lun-link.h \
	src/storage/lun-lock.c \
	src/storage/lun-lock.h \
	src/storage/lun-login.c \
	src/storage/lun-measure.c \
	src/storage/lun-probe.c \
	src/storage/lun-sense.c \
	src/storage/lun-sg.c \
	src/storage/lun-sync.c \
	src/storage/lun-unmap.c \
	src/storage/lun-watch.c \
	src/storage/lun-watch.h \
	src/storage/lun-wire.c \
	src/storage/lun.c \
	src/storage/lun.h \
	src/storage/portals.c \
	src/storage/portals.h \
	src/storage/rbd-blocklist.c \
	src/storage/rbd-image.c \
	src/storage/rbd-image.h \
	src/storage/reservation-check.c \
	src/storage/reservation.c \
	src/storage/reservation.h \
	src/storage/ways.c \
	src/storage/ways.h \
	$(NULL)

# NFS leases.  rpcgen declares variables that it does not use.
noinst_LTLIBRARIES += src/storage/libqmnfs.la
src_storage_libqmnfs_la_SOURCES = \
	src/storage/nfs-lease.c \
	src/storage/nfs-lease.h \
	src/storage/nfs-mount.c \
	src/storage/nfs-mount.h \
	$(NULL)
nodist_src_storage_libqmnfs_la_SOURCES = src/storage/nfs4-xdr.c
src_storage_libqmnfs_la_LIBADD = $(TIRPC_LIBS)
src_libqmcore_la_LIBADD += src/storage/libqmnfs.la
EXTRA_DIST += src/storage/nfs4.x
CLEANFILES += src/storage/nfs4.h src/storage/nfs4-xdr.c
BUILT_SOURCES += src/storage/nfs4.h
NFS_OBJECTS = src/storage/nfs-lease.lo src/storage/nfs4-xdr.lo
$(NFS_OBJECTS): src/storage/nfs4.h
$(NFS_OBJECTS): AM_CFLAGS += $(TIRPC_CFLAGS) -Isrc/storage -Wno-unused-variable

src/storage/nfs4.h: src/storage/nfs4.x
	$(AM_V_GEN)$(MKDIR_P) src/storage && \
	    (cd $(srcdir)/src/storage && $(RPCGEN) -h nfs4.x) >$@.new && mv $@.new $@
src/storage/nfs4-xdr.c: src/storage/nfs4.x
	$(AM_V_GEN)$(MKDIR_P) src/storage && \
	    (cd $(srcdir)/src/storage && $(RPCGEN) -i 0 -c nfs4.x) >$@.new && mv $@.new $@
