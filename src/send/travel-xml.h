/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TRAVEL_XML_H
#define QM_TRAVEL_XML_H

/*
 * A domain's XML on its way to another host: which disks travel, and where each
 * thing is there.  Pure.
 */
#include "send-note.h"
#include "domain/edit/relocate.h"

/* Where libvirt keeps disks that nobody has put elsewhere. */
#define SEND_IMAGES "/var/lib/libvirt/images"

/* The hard disks of a domain, with all that the XML says of them and of their
 * backing chains.
 * REFUSED: one of them cannot travel. */
bool send_xml_disks(const char *xml, GPtrArray *disks, GError **error);
/* Is @disk one of @disks, or an overlay of it? */
bool send_is_sent(const GPtrArray *disks, const qm_disk *disk);
/* Files in its drives; never NULL. */
GStrv send_xml_media(const char *xml);

/* Where the disks are: @there or here, with so many overlays; 0: each is one
 * file. */
typedef struct {
    const GPtrArray *disks;
    bool there;
    unsigned rounds;
    const char *const *missing;  /* media that are to be ejected; NULL: none */
    const char *const *networks; /* "OLD=NEW", of interfaces; NULL: as is */
} send_places;

bool send_xml_place(const char *xml, const send_places *places, char **ret_xml,
                    GError **error);

/* For a checkpoint: from now on the guest writes to overlay @round. */
char *
send_xml_checkpoint(const char *xml, const GPtrArray *disks, unsigned round);

#endif
