# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

AC_PREREQ([2.69])
AC_INIT([quickmig], [0.6.0], [], [quickmig])
AC_CONFIG_SRCDIR([src/vault/lifecycle.c])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects -Wall tar-pax])
AM_SILENT_RULES([yes])

AC_PROG_CC
AC_USE_SYSTEM_EXTENSIONS
AC_MSG_CHECKING([for GCC 16 or Clang 22])
AC_COMPILE_IFELSE([AC_LANG_SOURCE([[
#if __GNUC__ < 16 && __clang_major__ < 22
#error too old
#endif
]])],
  [AC_MSG_RESULT([yes])],
  [AC_MSG_RESULT([no])
   AC_MSG_ERROR([GCC 16, Clang 22 or later is required; select it with CC=])])
AC_SYS_LARGEFILE
AM_PROG_AR
LT_INIT([disable-static])
PKG_PROG_PKG_CONFIG([0.29])

# --- options ---------------------------------------------------------------
AC_ARG_ENABLE([gcc-warnings],
  [AS_HELP_STRING([--enable-gcc-warnings], [turn warnings into errors])],
  [], [enable_gcc_warnings=no])
AC_ARG_ENABLE([crash-points],
  [AS_HELP_STRING([--enable-crash-points],
    [let tests make processes and nodes die; never for use])],
  [], [enable_crash_points=no])
AC_ARG_WITH([sanitizers],
  [AS_HELP_STRING([--with-sanitizers=LIST],
    [build with sanitizers, e.g. address,undefined; clang's
     fuzzer-no-link among them builds the fuzzers])],
  [], [with_sanitizers=no])
AC_ARG_WITH([ocfdir],
  [AS_HELP_STRING([--with-ocfdir=DIR],
    [directory of OCF providers @<:@from pacemaker.pc@:>@])],
  [ocfdir=$withval], [ocfdir=])
AC_ARG_WITH([systemdsystemunitdir],
  [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
    [systemd unit files @<:@PREFIX/lib/systemd/system@:>@])],
  [], [with_systemdsystemunitdir=yes])
AC_ARG_WITH([bashcompletiondir],
  [AS_HELP_STRING([--with-bashcompletiondir=DIR], [bash completions])],
  [], [with_bashcompletiondir='${datadir}/bash-completion/completions'])

# --- libraries -------------------------------------------------------------
AC_CHECK_FUNC([close_range], [],
  [AC_MSG_ERROR([close_range() is missing: glibc 2.34 or later is required])])
PKG_CHECK_MODULES([GLIB], [glib-2.0 >= 2.68 gio-2.0 gio-unix-2.0])
AC_SEARCH_LIBS([log], [m])
PKG_CHECK_MODULES([JSON_GLIB], [json-glib-1.0])
PKG_CHECK_MODULES([LIBXML], [libxml-2.0])
PKG_CHECK_MODULES([LZ4], [liblz4])
PKG_CHECK_MODULES([ZSTD], [libzstd])
PKG_CHECK_MODULES([CRYPTO], [libcrypto >= 3.0])
PKG_CHECK_MODULES([UUID], [uuid])
PKG_CHECK_MODULES([SECCOMP], [libseccomp >= 2.5])
PKG_CHECK_MODULES([CAPNG], [libcap-ng])
PKG_CHECK_MODULES([COROSYNC], [libcpg libcmap libquorum libcorosync_common])
PKG_CHECK_MODULES([PACEMAKER],
  [pacemaker pacemaker-cib pacemaker-pe_status pacemaker-fencing])
PKG_CHECK_MODULES([LIBVIRT], [libvirt >= 8.2 libvirt-qemu])
PKG_CHECK_MODULES([LIBISCSI], [libiscsi >= 1.19])
# What libiscsi lacks is left to the built-in initiator.  iscsi_force_reconnect()
# is not used: it identifies 1.20.0, which fixes pings during large writes.
save_CPPFLAGS=$CPPFLAGS
CPPFLAGS="$CPPFLAGS $LIBISCSI_CFLAGS"
AC_CHECK_DECLS([iscsi_force_reconnect, iscsi_set_auth, iscsi_set_data_digest],
  [], [], [[#include <iscsi/iscsi.h>]])
CPPFLAGS=$save_CPPFLAGS
# Ceph's libraries are loaded at run time, so only their headers are needed.
AC_CHECK_HEADERS([rados/librados.h rbd/librbd.h], [],
  [AC_MSG_ERROR([the headers of librados and librbd are missing])])
AC_SEARCH_LIBS([dlopen], [dl])
PKG_CHECK_MODULES([TIRPC], [libtirpc])
AC_PATH_PROG([RPCGEN], [rpcgen])
AS_IF([test -z "$RPCGEN"], [AC_MSG_ERROR([rpcgen is missing])])
PKG_CHECK_MODULES([CMOCKA], [cmocka >= 1.1])

# Autoconf 2.69 has no --runstatedir: pass runstatedir=DIR instead.
AS_IF([test -z "$runstatedir"], [runstatedir='${localstatedir}/run'])
AC_SUBST([runstatedir])
AS_IF([test -z "$ocfdir"],
  [ocfdir=`$PKG_CONFIG --variable=ocfdir pacemaker`])
AS_IF([test -z "$ocfdir"], [ocfdir='${prefix}/lib/ocf/resource.d'])
AC_SUBST([ocfdir])
AC_SUBST([agentdir], ['${ocfdir}/quickmig'])
AC_SUBST([bashcompletiondir], [$with_bashcompletiondir])
AS_IF([test "x$with_systemdsystemunitdir" = xyes],
  [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AS_IF([test "x$with_systemdsystemunitdir" != xno],
  [AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])])
AM_CONDITIONAL([WITH_SYSTEMD], [test "x$with_systemdsystemunitdir" != xno])

# --- programs for documents and tests --------------------------------------
AC_PATH_PROG([XMLLINT], [xmllint])
AC_PATH_PROG([XSLTPROC], [xsltproc], [xsltproc])
AC_PATH_PROG([MANDOC], [man])

# --- flags -----------------------------------------------------------------
AC_DEFUN([QM_TRY_CFLAG],
  [AC_MSG_CHECKING([whether the compiler takes $1])
   qm_saved_cflags=$CFLAGS
   CFLAGS="$CFLAGS -Werror $1"
   AC_COMPILE_IFELSE([AC_LANG_PROGRAM([])],
     [AC_MSG_RESULT([yes]); QM_CFLAGS="$QM_CFLAGS $1"],
     [AC_MSG_RESULT([no])])
   CFLAGS=$qm_saved_cflags])
QM_CFLAGS=-std=gnu23
# Without -fzero-init-padding-bits, GCC's initializers leave padding and the
# rest of a union as they were, and some of those go to other processes.
m4_foreach_w([flag],
  [-Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes
   -Wold-style-definition -Wpointer-arith -Wwrite-strings -Wformat=2
   -Wvla -Wundef -Wno-unused-parameter -fstack-protector-strong
   -fstack-clash-protection -fcf-protection -fno-strict-aliasing
   -fzero-init-padding-bits=all],
  [QM_TRY_CFLAG(m4_defn([flag]))
])
AS_IF([test "x$enable_gcc_warnings" = xyes], [QM_CFLAGS="$QM_CFLAGS -Werror"])
QM_LDFLAGS="-Wl,-z,relro -Wl,-z,now -Wl,-z,noexecstack -Wl,--as-needed"
QM_CPPFLAGS=
AS_IF([test "x$with_sanitizers" != xno],
  [QM_CFLAGS="$QM_CFLAGS -fsanitize=$with_sanitizers -fno-omit-frame-pointer"
   QM_CFLAGS="$QM_CFLAGS -fno-sanitize-recover=all"
   QM_LDFLAGS="-fsanitize=$with_sanitizers"],
  [QM_CPPFLAGS="-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"])
AS_IF([test "x$enable_crash_points" = xyes],
  [AC_DEFINE([QM_CRASH_POINTS], [1], [Tests can make programs die.])])
AS_CASE([$with_sanitizers], [*fuzzer-no-link*], [fuzzers=yes], [fuzzers=no])
AM_CONDITIONAL([FUZZERS], [test "x$fuzzers" = xyes])
AM_CONDITIONAL([CRASH_POINTS], [test "x$enable_crash_points" = xyes])
AC_SUBST([QM_CFLAGS])
AC_SUBST([QM_CPPFLAGS])
AC_SUBST([QM_LDFLAGS])
AC_SUBST([PIE_CFLAGS], [-fPIE])
AC_SUBST([PIE_LDFLAGS], [-pie])

AC_CONFIG_FILES([Makefile src/quickmig.pc])
AC_OUTPUT

AS_ECHO([""])
AS_ECHO(["  quickmig $VERSION"])
AS_ECHO(["    prefix      $prefix"])
AS_ECHO(["    ocfdir      $ocfdir"])
AS_ECHO(["    sanitizers  $with_sanitizers"])
AS_ECHO(["    -Werror     $enable_gcc_warnings"])
AS_IF([test "x$enable_crash_points" = xyes],
  [AS_ECHO(["    crash points: for tests only"])])
AS_ECHO([""])
