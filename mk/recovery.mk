# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

src_libqmcore_la_SOURCES += \
	src/domain/dac-label.c \
	src/domain/dac-label.h \
	src/domain/domxml-direct.h \
	src/engine/definition-sync.c \
	src/engine/definition-sync.h \
	src/engine/engine-direct.c \
	src/engine/engine-direct.h \
	src/engine/stop-request.c \
	src/engine/stop-request.h \
	src/vault/definition.c \
	src/vault/definition.h \
	src/vault/vault-create.c \
	src/vault/vault-internal.h \
	$(NULL)

src_cli_libqmcli_la_SOURCES += \
	src/cli/cmd-vault-rebuild.c \
	src/cli/target-role.c \
	src/cli/target-role.h \
	$(NULL)

src_node_quickmigd_SOURCES += \
	src/node/definitions.c \
	src/node/definitions.h \
	$(NULL)

check_PROGRAMS += tests/unit/stop_request_test
TESTS += tests/unit/stop_request_test
tests_unit_stop_request_test_LDADD = src/libqmcore.la $(CMOCKA_LIBS)

dist_doc_DATA += doc/recovery.md
