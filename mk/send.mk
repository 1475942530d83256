# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

src_cli_libqmcli_la_SOURCES += \
	src/send/delete.c \
	src/send/destroy.c \
	src/send/disk-header.c \
	src/send/disk-header.h \
	src/send/disk-schema.c \
	src/send/disk-schema.h \
	src/send/disk-users.c \
	src/send/disk-users.h \
	src/send/flush.c \
	src/send/host-cpu.c \
	src/send/inspect.c \
	src/send/method.c \
	src/send/source-file.c \
	src/send/source-file.h \
	$(NULL)

check_PROGRAMS += tests/unit/send_destroy_test
TESTS += tests/unit/send_destroy_test
tests_unit_send_destroy_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)

check_PROGRAMS += tests/unit/send_header_test
TESTS += tests/unit/send_header_test
tests_unit_send_header_test_LDADD = src/cli/libqmcli.la $(CMOCKA_LIBS)
