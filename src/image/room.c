/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib.h>
#include "room.h"

#define HEADERS                                                                \
    64 /* one part of the memory: a chunk's header                             \
          takes 1/256 of it, pages have theirs */
#define DEVICES (UINT64_C(64) << 20) /* bytes: their state, video memory */

static uint64_t
room_for(uint64_t memory, unsigned times)
{
    return times * (memory + memory / HEADERS) + DEVICES;
}

uint64_t
qm__room_to_save(uint64_t memory)
{
    return room_for(memory, 1);
}

uint64_t
qm__room_to_move_live(uint64_t memory)
{
    return room_for(memory, 2);
}

char *
qm__room_why_not_live(uint64_t capacity, uint64_t memory)
{
    uint64_t need = qm__room_to_move_live(memory);

    if (capacity >= need)
        return NULL;
    return g_strdup_printf("the vault has space for %" G_GUINT64_FORMAT
                           " MiB, a live save needs %" G_GUINT64_FORMAT " MiB",
                           capacity >> 20, need >> 20);
}
