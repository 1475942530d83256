# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# The record, its state table, vault backends.

src_libqmvault_la_SOURCES += \
	src/vault/backends/vault-ceph-image.c \
	src/vault/backends/vault-ceph-internal.h \
	src/vault/backends/vault-ceph.c \
	src/vault/backends/vault-dir-file.c \
	src/vault/backends/vault-dir-image.c \
	src/vault/backends/vault-dir-pool.c \
	src/vault/backends/vault-dir.c \
	src/vault/backends/vault-dir.h \
	src/vault/backends/vault-lun-image.c \
	src/vault/backends/vault-lun-internal.h \
	src/vault/backends/vault-lun.c \
	src/vault/change-xml.c \
	src/vault/data-note.c \
	src/vault/data-note.h \
	src/vault/definition.c \
	src/vault/definition.h \
	src/vault/disk-note.c \
	src/vault/disk-note.h \
	src/vault/lifecycle.c \
	src/vault/long-cause.c \
	src/vault/long-cause.h \
	src/vault/part.c \
	src/vault/part.h \
	src/vault/record.c \
	src/vault/source-note.c \
	src/vault/source-note.h \
	src/vault/store.h \
	src/vault/switchover.c \
	src/vault/switchover.h \
	src/vault/vault-address.c \
	src/vault/vault-address.h \
	src/vault/vault-backend.h \
	src/vault/vault-create.c \
	src/vault/vault-erase.c \
	src/vault/vault-erase.h \
	src/vault/vault-format.c \
	src/vault/vault-format.h \
	src/vault/vault-internal.h \
	src/vault/vault-name.c \
	src/vault/vault-name.h \
	src/vault/vault-pool.c \
	src/vault/vault-pool.h \
	src/vault/vault-relocate.c \
	src/vault/vault-relocate.h \
	src/vault/vault-storage.c \
	src/vault/vault-storage.h \
	src/vault/vault.c \
	src/vault/vm-disks.c \
	src/vault/vm-disks.h \
	$(NULL)
