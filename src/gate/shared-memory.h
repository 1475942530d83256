/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_SHARED_MEMORY_H
#define GATE_SHARED_MEMORY_H

/*
 * Memory that a QEMU shares with its gate: the guest's own, by the addresses
 * that guest and QEMU have for it, and the log of pages that were written.
 * Whoever holds the other end may write there at any time, and send any number
 * as an address: nothing is reached but by the functions below.
 */
#include <stddef.h>
#include <stdint.h>

/* A part of a file that is mapped here. */
typedef struct {
    uint8_t *at;
    uint64_t size; /* bytes */
    void *mapping; /* with what is left over at both ends … */
    size_t mapped; /* … bytes */
} shared_area;

/* @fd stays the caller's.  Only memory that nobody can take away again: a file
 * that shrinks would end the gate.  @ret_why: why not. */
bool shared_map(int fd, uint64_t offset, uint64_t size, shared_area *ret,
                const char **ret_why);
void shared_unmap(shared_area *a);

/* --- the guest's memory -------------------------------------------------- */

#define GUEST_REGIONS 8

/* As vhost-user has it on the wire. */
typedef struct {
    uint64_t guest;  /* physical address in the guest */
    uint64_t size;   /* bytes */
    uint64_t user;   /* where QEMU has it */
    uint64_t offset; /* in its file */
} guest_region;

typedef struct guest_memory guest_memory;

/* @fds: a file for each region; they stay the caller's.  NULL: @ret_why. */
guest_memory *guest_memory_new(const guest_region *regions, const int *fds,
                               unsigned n, const char **ret_why);
/* Requests that are under way hold it, also when QEMU has another one. */
guest_memory *guest_memory_ref(guest_memory *m);
void guest_memory_unref(guest_memory *m); /* NULL ok */

/* Where the guest's @address is here; @length is cut to what lies there in one
 * piece.  NULL: nowhere. */
void *
guest_memory_at(const guest_memory *m, uint64_t address, uint64_t *length);
/* The same for an address of QEMU's, all of @length.  @ret_guest: its address
 * in the guest. */
void *guest_memory_at_user(const guest_memory *m, uint64_t address,
                           uint64_t length, uint64_t *ret_guest);
/* The guest's address of @at, which came from here. */
uint64_t guest_memory_address(const guest_memory *m, const void *at);

/* --- pages that were written --------------------------------------------- */

/* A bit for each page of the guest, so that a move copies it again. */
#define LOG_PAGE 4096u

/* Beyond the end of @log is nothing to be noted. */
void log_written(const shared_area *log, uint64_t address, uint64_t length);

#endif
