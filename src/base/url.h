/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_URL_H
#define QM_URL_H

/*
 * Addresses of vaults and disks, beside what <quickmig/names.h> has.
 */
#include <quickmig/names.h>

/* The address as it is written where others compare it: that of a clean one is
 * its text.  The caller frees. */
char *qm__url_plain(const qm_url *url);
/* A vault on a block device of this host: "/dev/disk/by-id/…".  Its path is
 * @url->dir, too. */
bool qm__url_is_device(const qm_url *url);
/* ceph://[user@][monitor,…]/pool[/vault][?secret=NAME].  Its monitors are
 * @url->portal and @url->more.  Returns its pool, and its vault unless it names
 * only a pool.  The caller frees. */
GStrv qm__url_pool_path(const qm_url *url);
/* Before the name of a libvirt secret that holds a cephx key, which is binary.
 */
#define QM_BINARY_SECRET "ceph:"
/* The libvirt secret with its CHAP password: a UUID or a usage. */
const char *qm__url_secret_name(const qm_url *url);
/* Do both name the same LUN of the same iSCSI target, by whichever portal? */
bool qm__url_same_lun(const qm_url *a, const qm_url *b);

/* "host", "host:port" or "[v6]:port".  Returns the host without brackets, which
 * the caller frees.  @ret_port points into @portal, or is NULL. */
char *qm__portal_split(const char *portal, const char **ret_port);

#endif
