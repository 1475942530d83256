/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CEPH_LIBRARY_H
#define QM_CEPH_LIBRARY_H

/*
 * librados and librbd, loaded when they are first needed.  quickmig does not
 * link them, so hosts without Ceph neither install nor load them.
 */
#include <rados/librados.h>
#include <rbd/librbd.h>
#include <quickmig/error.h>

/* clang-format off */
#define QM_RADOS_FUNCTIONS(X) \
    X(aio_create_completion2) X(aio_get_return_value) X(aio_read) \
    X(aio_release) X(aio_remove) X(aio_wait_for_complete) X(aio_write) \
    X(break_lock) X(buffer_free) X(conf_read_file) X(conf_set) X(connect) \
    X(create) X(create_write_op) X(getaddrs) X(getxattr) X(ioctx_create) \
    X(ioctx_destroy) X(ioctx_set_namespace) X(list_lockers) X(mon_command) \
    X(nobjects_list_close) X(nobjects_list_next) X(nobjects_list_open) \
    X(read) X(release_write_op) X(set_pool_full_try) X(shutdown) X(stat) \
    X(wait_for_latest_osdmap) X(write_op_assert_exists) X(write_op_cmpxattr) \
    X(write_op_create) X(write_op_operate) X(write_op_setxattr) \
    X(write_op_truncate) X(write_op_write)
#define QM_RBD_FUNCTIONS(X) \
    X(close) X(diff_iterate2) X(get_block_name_prefix) X(get_id) \
    X(get_modify_timestamp) X(get_size) X(open_read_only) X(read) \
    X(snap_list) X(snap_list_end) X(stat) X(watchers_list) \
    X(watchers_list_cleanup)
/* clang-format on */

#define QM_RADOS_MEMBER(name) typeof(rados_##name) *name;
#define QM_RBD_MEMBER(name)   typeof(rbd_##name) *name;

typedef struct {
    QM_RADOS_FUNCTIONS(QM_RADOS_MEMBER)
} qm_librados;

typedef struct {
    QM_RBD_FUNCTIONS(QM_RBD_MEMBER)
} qm_librbd;

/* NULL, with UNSUPPORTED: it is not installed, or older than Ceph 16. */
const qm_librados *qm__librados(GError **error);
const qm_librbd *qm__librbd(GError **error);

#endif
