# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Option values, prompts, signals and output.

src_cli_libqmcli_la_SOURCES += \
	src/terminal/interrupt.c \
	src/terminal/interrupt.h \
	src/terminal/output.c \
	src/terminal/output.h \
	src/terminal/terminal.c \
	src/terminal/terminal.h \
	$(NULL)
