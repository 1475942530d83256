/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DEVICES_H
#define QM_DEVICES_H

/*
 * What people have plugged into a running domain, or taken out of it, beside
 * its disks: with virsh attach-device, virt-manager, setvcpus.  Its next boot
 * knows nothing of it.  Media in drives are nobody's business.  Pure.
 */
#include <quickmig/error.h>

/* A line each, "interface 52:54:00:aa:bb:cc is new"; never NULL.  @xml: the
 * vault's. */
GStrv qm__devices_changed(const char *xml, const char *live);
/* @xml with the devices of @live. */
bool qm__devices_adopt(const char *xml, const char *live, char **ret_xml,
                       GError **error);

#endif
