# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

src_libqmcore_la_SOURCES += src/domain/genid.c src/domain/genid.h
