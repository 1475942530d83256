/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_PARSE_H
#define QM_BASE_PARSE_H

/*
 * Values as people type them, in options, parameters and settings.  Case and
 * surrounding white space do not matter.  False: @text is no such value, and
 * the result is untouched.  Pure.
 */
#include <stdint.h>

/* Always decimal: "012" is twelve. */
bool qm__parse_number(const char *text, int64_t min, int64_t max, int64_t *ret);
/* Pacemaker's words: true, yes, on, y, 1; false, no, off, n, 0. */
bool qm__parse_bool(const char *text, bool *ret);
/* "90s", "1.5 min", "2 days".  A whole number alone counts in @plain_us; if
 * that is 0, it needs a unit. */
bool qm__parse_time(const char *text, int64_t plain_us, int64_t *ret_us);
/* "20G", "1.5 GiB", or bytes; not 0.  As in virsh, "20GB" is 20 * 10^9. */
bool qm__parse_size(const char *text, uint64_t *ret);
/* A size, perhaps with "/s".  Not "100Mb/s", which may mean bits. */
bool qm__parse_rate(const char *text, uint64_t *ret);
/* The position of @text among @words, which spaces separate; -1: none. */
int qm__parse_choice(const char *text, const char *words);
/* Behind the byte order mark that Windows editors put first, if it has one. */
char *qm__skip_bom(char *text);

#endif
