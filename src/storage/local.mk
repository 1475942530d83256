# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# LUNs and reservations.

src_libqmvault_la_SOURCES += \
	src/storage/big-endian.h \
	src/storage/ceph/ceph-internal.h \
	src/storage/ceph/ceph-library.c \
	src/storage/ceph/ceph-library.h \
	src/storage/ceph/ceph-stream.c \
	src/storage/ceph/ceph.c \
	src/storage/ceph/ceph.h \
	src/storage/ceph/rbd-blocklist.c \
	src/storage/ceph/rbd-image.c \
	src/storage/ceph/rbd-image.h \
	src/storage/iov.c \
	src/storage/iov.h \
	src/storage/iscsi/iscsi-login.c \
	src/storage/iscsi/iscsi-login.h \
	src/storage/iscsi/iscsi-pdu.h \
	src/storage/iscsi/iscsi-text.c \
	src/storage/iscsi/iscsi-text.h \
	src/storage/iscsi/iscsi-wire-in.c \
	src/storage/iscsi/iscsi-wire-internal.h \
	src/storage/iscsi/iscsi-wire.c \
	src/storage/iscsi/iscsi-wire.h \
	src/storage/iscsi/libiscsi-login.c \
	src/storage/iscsi/libiscsi-login.h \
	src/storage/iscsi/libiscsi-tap.c \
	src/storage/iscsi/libiscsi-tap.h \
	src/storage/iscsi/lun-libiscsi.c \
	src/storage/iscsi/lun-login.c \
	src/storage/iscsi/lun-wire.c \
	src/storage/iscsi/portals.c \
	src/storage/iscsi/portals.h \
	src/storage/iscsi/ways.c \
	src/storage/iscsi/ways.h \
	src/storage/scsi/alua.c \
	src/storage/scsi/alua.h \
	src/storage/scsi/attached-pr.c \
	src/storage/scsi/attached.c \
	src/storage/scsi/attached.h \
	src/storage/scsi/barrier.c \
	src/storage/scsi/lun-attached.c \
	src/storage/scsi/lun-command.c \
	src/storage/scsi/lun-internal.h \
	src/storage/scsi/lun-lanes.c \
	src/storage/scsi/lun-lanes.h \
	src/storage/scsi/lun-limits.c \
	src/storage/scsi/lun-link.h \
	src/storage/scsi/lun-lock.c \
	src/storage/scsi/lun-lock.h \
	src/storage/scsi/lun-measure.c \
	src/storage/scsi/lun-probe.c \
	src/storage/scsi/lun-sense.c \
	src/storage/scsi/lun-sg.c \
	src/storage/scsi/lun-sync.c \
	src/storage/scsi/lun-unmap.c \
	src/storage/scsi/lun-watch.c \
	src/storage/scsi/lun-watch.h \
	src/storage/scsi/lun.c \
	src/storage/scsi/lun.h \
	src/storage/scsi/reservation-check.c \
	src/storage/scsi/reservation.c \
	src/storage/scsi/reservation.h \
	$(NULL)

# NFS leases and delegations.  rpcgen declares variables that it does not use.
noinst_LTLIBRARIES += src/storage/libqmnfs.la
src_storage_libqmnfs_la_SOURCES = \
	src/storage/nfs-delegation.c \
	src/storage/nfs-delegation.h \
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
