/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Fencing of an RBD disk (src/engine/fencing/rbd/fencing-rbd.c).  Node fencing is always
 * false here: a node takes the VM over at any moment, and every former owner
 * continues from wherever it stood.  No former guest writes once a later one
 * runs, and the owner's own client is never blocklisted.
 *
 * WITHOUT leaves one step out.
 */
#define BLOCKLIST 1 /* former clients are blocklisted */
#define RIGHT     2 /* the vault is checked after the list was read */
#define COMPARE   3 /* the list is written only if it has not changed */
#define PAUSE     4 /* the guest runs only after its client is recorded */
#define OWNERS    3

byte generation; /* the record's; also the number of the owner's client */
byte list;       /* a bit for each recorded client */
byte version;    /* of the list */
byte blocked;    /* the blocklist */
byte running;    /* the highest generation whose guest has run */

inline take_image(own)
{
    do
    :: atomic { seen = list; seen_version = version };
       if
       :: WITHOUT != RIGHT && generation != mine -> goto end
       :: else
       fi;
       if
       :: WITHOUT != BLOCKLIST ->
          atomic {
              blocked = blocked | (seen & ~(1 << mine));
              assert(!(blocked & (1 << generation)))
          }
       :: else
       fi;
       if
       :: atomic { WITHOUT == COMPARE || version == seen_version ->
                   list = own; version++ };
          break
       :: atomic { WITHOUT != COMPARE && version != seen_version }
       fi
    od
}

active [OWNERS] proctype owner()
{
    byte mine, seen, seen_version;

    atomic { generation++; mine = generation };
    take_image(0);
    /* QEMU is created. */
    if
    :: WITHOUT != PAUSE -> take_image(1 << mine)
    :: else
    fi;
    do
    :: atomic { !(blocked & (1 << mine)) ->
                assert(running <= mine); running = mine }
    :: break
    od;
end:
    skip
}
