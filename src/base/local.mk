# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Time, errors, logging, URLs, locks.

src_libqmvault_la_SOURCES += \
	src/base/boot.c \
	src/base/boot.h \
	src/base/bounded.c \
	src/base/bounded.h \
	src/base/cause.c \
	src/base/cause.h \
	src/base/clock.c \
	src/base/codec.c \
	src/base/codec.h \
	src/base/crash.h \
	src/base/crc32c.c \
	src/base/crc32c.h \
	src/base/each.h \
	src/base/error.c \
	src/base/fail.h \
	src/base/fd-message.h \
	src/base/fd.h \
	src/base/file-system.c \
	src/base/file-system.h \
	src/base/fs-cache.c \
	src/base/fs-cache.h \
	src/base/harden.c \
	src/base/harden.h \
	src/base/io-helper.c \
	src/base/io-helper.h \
	src/base/io-spares.c \
	src/base/io-spares.h \
	src/base/key-file.c \
	src/base/key-file.h \
	src/base/daemon.c \
	src/base/daemon.h \
	src/base/kill.c \
	src/base/kill.h \
	src/base/log.c \
	src/base/log.h \
	src/base/mount-probe.c \
	src/base/mount-probe.h \
	src/base/mounts.c \
	src/base/mounts.h \
	src/base/pace.c \
	src/base/pace.h \
	src/base/parse.c \
	src/base/parse.h \
	src/base/patience.c \
	src/base/patience.h \
	src/base/plain.c \
	src/base/plain.h \
	src/base/poll-interval.h \
	src/base/proc.c \
	src/base/proc.h \
	src/base/reason.c \
	src/base/reason.h \
	src/base/refuse.c \
	src/base/refuse.h \
	src/base/runtime.c \
	src/base/runtime.h \
	src/base/secret.h \
	src/base/share-calls.c \
	src/base/share-files.c \
	src/base/share-files.h \
	src/base/share.c \
	src/base/share.h \
	src/base/socket-label.c \
	src/base/socket-label.h \
	src/base/spawn.c \
	src/base/spawn.h \
	src/base/strv.c \
	src/base/strv.h \
	src/base/timeouts.c \
	src/base/timeouts.h \
	src/base/title.c \
	src/base/title.h \
	src/base/topology.c \
	src/base/topology.h \
	src/base/units.c \
	src/base/units.h \
	src/base/urgent.c \
	src/base/urgent.h \
	src/base/url.c \
	src/base/url.h \
	src/base/uuid-text.h \
	src/base/xml-query.c \
	src/base/xml-query.h \
	src/base/xml-walk.c \
	src/base/xml-walk.h \
	$(NULL)
if CRASH_POINTS
src_libqmvault_la_SOURCES += src/base/crash.c
endif

# libquickmig does not link json-glib.
src_libqmcore_la_SOURCES += src/base/json-walk.c src/base/json-walk.h

# Not in libquickmig, which does not link libcrypto.
src_libqmcore_la_SOURCES += \
	src/base/node-key.c \
	src/base/node-key.h \
	$(NULL)
