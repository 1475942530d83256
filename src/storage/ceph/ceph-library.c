/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A library stays loaded for the life of the process.  A failure is not
 * remembered: the package may be installed while a daemon runs.
 */
#include "config.h"
#include <dlfcn.h>
#include "base/fail.h"
#include "ceph-library.h"

typedef struct {
    const char *name;
    size_t offset; /* in the table */
} symbol;

#define RADOS_SYMBOL(name) {"rados_" #name, offsetof(qm_librados, name)},
#define RBD_SYMBOL(name)   {"rbd_" #name, offsetof(qm_librbd, name)},

static bool
load(const char *file, const symbol *symbols, size_t n, void *table,
     GError **error)
{
    void *library = dlopen(file, RTLD_LAZY | RTLD_LOCAL | RTLD_NODELETE);
    bool ok = library != NULL;

    for (size_t i = 0; ok && i < n; i++) {
        void *function = dlsym(library, symbols[i].name);

        G_STRUCT_MEMBER(void *, table, symbols[i].offset) = function;
        ok = function != NULL;
    }
    return ok ||
           qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "cannot load Ceph's client library (%s): install librbd1, "
                    "version 16 or later",
                    dlerror());
}

static void *
load_once(const char *file, const symbol *symbols, size_t n, void *table,
          bool *loaded, GError **error)
{
    static GMutex lock;
    bool ok;

    g_mutex_lock(&lock);
    ok = *loaded = *loaded || load(file, symbols, n, table, error);
    g_mutex_unlock(&lock);
    return ok ? table : NULL;
}

const qm_librados *
qm__librados(GError **error)
{
    static const symbol symbols[] = {QM_RADOS_FUNCTIONS(RADOS_SYMBOL)};
    static qm_librados table;
    static bool loaded;

    return load_once("librados.so.2", symbols, G_N_ELEMENTS(symbols), &table,
                     &loaded, error);
}

const qm_librbd *
qm__librbd(GError **error)
{
    static const symbol symbols[] = {QM_RBD_FUNCTIONS(RBD_SYMBOL)};
    static qm_librbd table;
    static bool loaded;

    return load_once("librbd.so.1", symbols, G_N_ELEMENTS(symbols), &table,
                     &loaded, error);
}
