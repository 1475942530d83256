/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_RIGHT_H
#define GATE_RIGHT_H

/*
 * The right to a disk, which the vault's record gives.
 */
#include "settings.h"

/*
 * @record names this node, in this boot, as owner of @generation, in a state in
 * which its guest's writes belong on the disk.  REFUSED when not.
 */
bool right_in_record(const qm_record *record, uint16_t node_id,
                     const uint8_t *boot, uint64_t generation, GError **error);
/* BUSY while this node is not quorate. */
bool right_check_quorum(int64_t deadline, GError **error);
/* Reads the record.  @need_quorum: BUSY while this node is not quorate. */
bool right_check(const gate_settings *settings, uint64_t generation,
                 bool need_quorum, int64_t deadline, GError **error);

#endif
