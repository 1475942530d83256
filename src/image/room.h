/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ROOM_H
#define QM_ROOM_H

/*
 * How large a vault has to be: the one formula, for all who check, advise or
 * decide.  quickmig-vault(5) has it in words.  Pure.
 */
#include <stdint.h>

/* Of a LUN, before its image area, bytes: record, XML and so on. */
#define QM_ROOM_BEFORE (UINT64_C(4) << 20)

/* Bytes of image area for a guest with so much @memory that is saved. */
uint64_t qm__room_to_save(uint64_t memory);
/* The same for one that runs on while it is moved: all that was copied may have
 * to be copied once more. */
uint64_t qm__room_to_move_live(uint64_t memory);
/* Why an image area of @capacity bytes is too small for that; NULL: it is not.
 * The caller frees. */
char *qm__room_why_not_live(uint64_t capacity, uint64_t memory);

#endif
