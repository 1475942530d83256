/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QUICKMIG_NAMES_H
#define QUICKMIG_NAMES_H

/*
 * How VMs and nodes are named, and the addresses of vaults and disks.
 */
#include <stdbool.h>
#include <stdint.h>
#include <glib.h>

G_BEGIN_DECLS

#define QM_NAME_MAX 64    /**< name of a VM or node with its final NUL, bytes */
#define QM_UUID_LEN 16    /**< binary UUID, bytes */
#define QM_LUN_MAX  16383 /**< as far as flat addressing goes (SAM) */

/** Where a vault is. */
typedef struct {
    char *text;   /**< as given, for messages and logs */
    char *dir;    /**< directory vault: absolute path; else NULL */
    char *portal; /**< iSCSI: "host:port" ("[v6]:port"); else NULL */
    char *iqn;    /**< iSCSI: target name; else NULL */
    int lun;      /**< iSCSI: logical unit number, 0 … QM_LUN_MAX */
    char *user;   /**< iSCSI: CHAP user; NULL: no CHAP */
    char *secret; /**< iSCSI: libvirt secret (UUID or usage); NULL: the IQN */
    char **more;  /**< iSCSI: other portals of the same target; NULL: none */
} qm_url;

/**
 * Parses `iscsi://[user@]portal[:port][,portal…]/iqn/lun[?secret=NAME]`,
 * `ceph://[user@][monitor,…]/pool/vault[?secret=NAME]` (neither dir nor iqn is
 * set) or an absolute directory.  A password in the URL is refused.
 * Errors: QM_ERROR_INVALID.
 */
bool qm_url_parse(const char *text, qm_url **ret_url, GError **error);
void qm_url_free(qm_url *url);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_url, qm_url_free)

G_END_DECLS

#endif
