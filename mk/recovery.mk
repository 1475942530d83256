# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

src_libqmcore_la_SOURCES += \
	src/engine/stop-request.c \
	src/engine/stop-request.h \
	$(NULL)

src_cli_libqmcli_la_SOURCES += \
	src/cli/target-role.c \
	src/cli/target-role.h \
	$(NULL)
