# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# The parameters of a VM.

src_libqmcore_la_SOURCES += \
	src/config/codec.h \
	src/config/migration-uri.c \
	src/config/migration-uri.h \
	src/config/param-table.c \
	src/config/param-table.h \
	src/config/param-value.c \
	src/config/param-value.h \
	src/config/params.c \
	src/config/params.h \
	$(NULL)
