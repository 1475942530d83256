/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_NODE_KEYS_H
#define QM_PACEMAKER_NODE_KEYS_H

/*
 * The public keys of the cluster's nodes, for which saved memory is encrypted.
 * They are permanent node attributes, so they include nodes that are offline.
 */
#include "base/node-key.h"

/* A permanent node attribute, which 0.5.0 does not set. */
#define QM_ATTRIBUTE_IMAGE_FORMAT "quickmig-image-format"

typedef struct {
    char *name;
    bool has_key;
    qm_public_key key;
    bool old; /* it runs 0.5.0, which cannot read what is encrypted for it */
} qm_keyed_node;

/* All cluster nodes, as qm_keyed_node; unref it.  This node remembers them. */
bool qm__node_keys_read(int64_t deadline, GArray **ret, GError **error);
/* What that returned last on this node, in any boot.  Never NULL. */
GArray *qm__node_keys_remembered(void);
/* NULL: there is no such node. */
const qm_keyed_node *qm__node_keys_find(const GArray *nodes, const char *name);
/* The name of a node other than @self that runs 0.5.0; NULL: none. */
const char *qm__node_keys_old(const GArray *nodes, const char *self);

/* Creates this node's key if it is lost, and publishes it if the CIB has none
 * or another one.  @self: this node's name. */
bool qm__node_key_publish(const char *self, int64_t deadline, GError **error);
/* The same, unless it was done in the last seconds and is not @forced.  It
 * fails only if the others may take this node for one of 0.5.0. */
bool qm__node_key_refresh(const char *self, bool forced, int64_t deadline,
                          GError **error);

#endif
