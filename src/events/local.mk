# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Events, incidents and notifications.

src_libqmcore_la_SOURCES += \
	src/events/deliver.c \
	src/events/event-log.c \
	src/events/event-log.h \
	src/events/event.c \
	src/events/event.h \
	src/events/incident.c \
	src/events/incident.h \
	src/events/notification.c \
	src/events/notification.h \
	src/events/operations.c \
	src/events/operations.h \
	src/events/receiver.c \
	src/events/receiver.h \
	src/events/story.c \
	$(NULL)
