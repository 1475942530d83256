/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CIB_NEWS_H
#define QM_CIB_NEWS_H

/*
 * Hears what changes in the cluster's configuration and state, so that nobody
 * has to ask again and again.
 */
#include <quickmig/error.h>

typedef struct {
    bool any;          /* something that is worth a look at the state */
    bool readiness;    /* where VMs can fail over to; does not set @any */
    bool resources;    /* they, or their parameters, are configured anew */
    bool lost;         /* the connection was: anything may have changed */
    GHashTable *acted; /* set of resources that an action was made with */
} qm_cib_news;

void qm__cib_news_clear(qm_cib_news *news);

/* Begins to listen, in the background and as long as this process lives; once.
 * Returns a descriptor that is readable when there are news; -1: it cannot.
 * The first news: it listens now. */
int qm__cib_news_listen(GError **error);
/* What has come since the last call; clear it afterwards. */
void qm__cib_news_take(qm_cib_news *ret);

#endif
