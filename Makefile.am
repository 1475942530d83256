# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

ACLOCAL_AMFLAGS = -I m4

AM_CPPFLAGS = \
	$(QM_CPPFLAGS) \
	-I$(top_srcdir)/include \
	-I$(top_srcdir)/src \
	-DG_LOG_DOMAIN=\"quickmig\" \
	-DQM_LOCALSTATEDIR=\"$(localstatedir)\" \
	-DQM_SYSCONFDIR=\"$(sysconfdir)\" \
	-DQM_RUNSTATEDIR=\"$(runstatedir)\" \
	-DQM_LIBEXECDIR=\"$(libexecdir)\" \
	-DQM_PKGDATADIR=\"$(pkgdatadir)\" \
	-DQM_SBINDIR=\"$(sbindir)\" \
	$(NULL)
AM_CFLAGS = \
	$(QM_CFLAGS) \
	$(GLIB_CFLAGS) \
	$(JSON_GLIB_CFLAGS) \
	$(LIBXML_CFLAGS) \
	$(LZ4_CFLAGS) \
	$(ZSTD_CFLAGS) \
	$(CRYPTO_CFLAGS) \
	$(SECCOMP_CFLAGS) \
	$(CAPNG_CFLAGS) \
	$(UUID_CFLAGS) \
	$(COROSYNC_CFLAGS) \
	$(PACEMAKER_CFLAGS) \
	$(LIBVIRT_CFLAGS) \
	$(LIBISCSI_CFLAGS) \
	$(NULL)
AM_LDFLAGS = $(QM_LDFLAGS)

EXTRA_DIST = \
	.clang-format \
	CONTRIBUTING.md \
	COPYING \
	NEWS.md \
	README.md \
	autogen.sh \
	$(NULL)
CLEANFILES =
DISTCLEANFILES =
BUILT_SOURCES =
MOSTLYCLEANFILES =
man_MANS =
bin_PROGRAMS =
helperdir = $(libexecdir)/quickmig
helper_PROGRAMS =
noinst_LTLIBRARIES =
lib_LTLIBRARIES =
check_PROGRAMS =
check_LTLIBRARIES =
TESTS =
dist_noinst_SCRIPTS =

include src/local.mk
include src/base/local.mk
include src/storage/local.mk
include src/domain/local.mk
include src/events/local.mk
include src/vault/local.mk
include src/disk/local.mk
include src/config/local.mk
include src/image/local.mk
include src/virt/local.mk
include src/hints/local.mk
include src/pacemaker/local.mk
include src/rating/local.mk
include src/engine/local.mk
include src/gate/local.mk
include src/cli/local.mk
include src/ops/local.mk
include src/terminal/local.mk
include src/doctor/local.mk
include src/send/local.mk
include src/node/local.mk
include src/cockpit/local.mk
include resource-agents/local.mk
include tests/local.mk
include tests/unit/local.mk
include tests/fuzz/local.mk
include tests/sim/local.mk
include doc/local.mk
include examples/local.mk
include contrib/local.mk

AM_DISTCHECK_CONFIGURE_FLAGS = --with-ocfdir='$${prefix}/lib/ocf/resource.d'
