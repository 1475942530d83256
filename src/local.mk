# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# libqmvault is what libquickmig exports from: base, storage, domain and vault.
# libqmcore adds all that the programs share.  Each folder lists its own files.

quickmigincludedir = $(includedir)/quickmig
quickmiginclude_HEADERS = \
	include/quickmig/error.h \
	include/quickmig/lifecycle.h \
	include/quickmig/names.h \
	include/quickmig/record.h \
	include/quickmig/vault.h \
	$(NULL)

noinst_LTLIBRARIES += src/libqmvault.la
src_libqmvault_la_SOURCES =
src_libqmvault_la_LIBADD = \
	$(GLIB_LIBS) \
	$(LIBXML_LIBS) \
	$(UUID_LIBS) \
	$(LIBISCSI_LIBS) \
	-lpthread \
	$(NULL)

noinst_LTLIBRARIES += src/libqmcore.la
src_libqmcore_la_SOURCES =
src_libqmcore_la_LIBADD = \
	src/libqmvault.la \
	$(JSON_GLIB_LIBS) \
	$(LZ4_LIBS) \
	$(ZSTD_LIBS) \
	$(CRYPTO_LIBS) \
	$(COROSYNC_LIBS) \
	$(PACEMAKER_LIBS) \
	$(LIBVIRT_LIBS) \
	$(NULL)

lib_LTLIBRARIES += src/libquickmig.la
src_libquickmig_la_SOURCES =
src_libquickmig_la_LIBADD = src/libqmvault.la
src_libquickmig_la_LDFLAGS = \
	$(AM_LDFLAGS) \
	-version-info 0:0:0 \
	-export-symbols-regex '^qm_[a-z]' \
	-no-undefined \
	$(NULL)

pkgconfigdir = $(libdir)/pkgconfig
nodist_pkgconfig_DATA = src/quickmig.pc
EXTRA_DIST += src/quickmig.pc.in
