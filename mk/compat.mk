# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

src_libqmcore_la_SOURCES += src/domain/genid.c src/domain/genid.h

check_PROGRAMS += tests/unit/cib_read_test
TESTS += tests/unit/cib_read_test
tests_unit_cib_read_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

dist_doc_DATA += doc/compatibility.md
