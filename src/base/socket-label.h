/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SOCKET_LABEL_H
#define QM_SOCKET_LABEL_H

/*
 * SELinux: the socket and its file that this thread makes until
 * qm__socket_label_end() are such that the guests of libvirt may connect.
 * Nothing without SELinux.
 */
void qm__socket_label_begin(void);
void qm__socket_label_end(void);
/* Likewise, they may map the memfd @fd. */
void qm__memfd_label(int fd);

#endif
