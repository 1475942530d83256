# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Operations on VMs and nodes, for any front end.

src_cli_libqmcli_la_SOURCES += \
	src/ops/op.c \
	src/ops/op.h \
	$(NULL)
