/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_BACKEND_H
#define QM_VAULT_BACKEND_H

/*
 * What a vault backend provides.  vault.c owns the formats (codecs, which of
 * two copies, sequence numbers); a backend only moves bytes, and says who may.
 */
#include <quickmig/vault.h>
#include "base/fail.h"
#include "store.h"
#include "vault-storage.h"

/* Bytes that are assumed to be free if the storage does not report it. */
#define QM_SPACE_UNKNOWN (UINT64_C(1) << 50)

/* Small named areas.  Each copy is replaced as a whole and made durable. */
typedef enum {
    QM_AREA_SUPERBLOCK,  /* 1 copy,  4 KiB */
    QM_AREA_RECORD,      /* 2 copies, 4 KiB each */
    QM_AREA_HISTORY,     /* ring: n copies, 512 bytes each; `copy` is the
                            first of those that are read or written */
    QM_AREA_XML,         /* 2 copies, up to 512 KiB each */
    QM_AREA_DISKS,       /* 1 copy,  8 KiB */
    QM_AREA_SOURCES,     /* 2 copies, up to 64 KiB each; part.h */
    QM_AREA_NVRAM,       /* 2 copies, up to 768 KiB each; part.h */
    QM_AREA_TPM,         /* 2 copies, up to 256 KiB each; part.h */
    QM_AREA_FINGERPRINT, /* 2 copies, up to 64 KiB each; part.h */
    QM_AREA_SECRET,      /* 2 copies, up to 4 KiB each; part.h */
    QM_AREA_COUNT
} qm_area;

typedef struct qm_backend qm_backend;

/* Storage that holds many vaults; see vault-pool.h. */
typedef bool qm_pool_step(const qm_url *url, const qm_vault_params *params,
                          int64_t deadline, GError **error);
typedef struct {
    /* At a pool's address; init may be NULL. */
    qm_pool_step *init;
    bool (*list)(const qm_url *url, const qm_vault_params *params,
                 const char *suffix, int64_t deadline, GStrvBuilder *names,
                 GError **error);
    /* At a vault's address; make may be NULL. */
    qm_pool_step *make, *remove;
} qm_pool_ops;

typedef struct {
    bool (*match)(const qm_url *url);
    const qm_pool_ops *pool; /* NULL: the storage holds one vault */
    bool in_file_system;     /* its address is a directory */
    const char *disk_kind;   /* of disks on the same storage, unless by path */
    /* Why a vault is moved here only by naming a pool; NULL: an address will
     * do. */
    const char *needs_pool;
    /* Names the credentials of @url in a message.  NULL: it has no login. */
    char *(*describe_login)(const qm_url *url);

    /* See vault-storage.h; release may be NULL. */
    char *(*server)(const qm_url *url);
    bool (*inspect)(const qm_url *url, const qm_vault_params *params,
                    int64_t deadline, qm_vault_space *ret, GError **error);
    bool (*release)(const qm_url *url, const qm_vault_params *params,
                    int64_t deadline, GError **error);
    /* Opens for reading. */
    bool (*open)(const qm_url *url, const qm_vault_params *params,
                 int64_t deadline, qm_backend **ret, GError **error);
    void (*close)(qm_backend *b);
    /* Reads @length bytes of one copy of an area into @buf. What was never
     * written reads as zeros. */
    bool (*read)(qm_backend *b, qm_area area, unsigned copy, void *buf,
                 size_t length, GError **error);
    /* Needs acquire.  Durable when it returns.  CONFLICT, LOST, IO. */
    bool (*write)(qm_backend *b, qm_area area, unsigned copy, const void *buf,
                  size_t length, GError **error);
    /* Speeds up a later acquire, without disturbing the holder.  May be NULL.
     */
    void (*prepare)(qm_backend *b);
    /* Steps 1 to 7 of doc/internals/protocol.md, "Acquire"; @check is step 3,
     * and the end of 7.  A lost race: CONFLICT or LOST; the caller tries again.
     */
    bool (*acquire)(qm_backend *b, bool (*check)(void *, GError **),
                    void *opaque, int64_t deadline, GError **error);
    bool (*acquired)(qm_backend *b); /* still, as far as known */
    /* Lets the next node acquire.  NULL where that node preempts this one. */
    void (*yield)(qm_backend *b);
    bool (*holder)(qm_backend *b, uint64_t *ret_key, GError **error);
    /* The image log; image ids separate files in a directory.  Owned by the
     * backend, valid until close or the next call.  For reading: what was
     * never written, or does not exist yet, reads as zeros. */
    bool (*image)(qm_backend *b, uint64_t image_id, bool for_writing,
                  qm_store **ret, GError **error);
    /* Frees the images up to this ID.  Needs no acquire, and ignores errors.
     * NULL where images have space of their own. */
    void (*trim)(qm_backend *b, uint64_t image_id);
    /* Only where images have space of their own: reads and zeroes whole blocks
     * of it.  The second needs acquire, and is durable when it returns. */
    bool (*read_image)(qm_backend *b, uint64_t offset, void *buf, size_t length,
                       GError **error);
    bool (*erase_image)(qm_backend *b, uint64_t offset, size_t length,
                        GError **error);
    /* Room for the image in bytes, and the whole size. */
    bool (*room)(qm_backend *b, uint64_t *ret_size, uint64_t *ret_image,
                 GError **error);
    /* All deadlines of later calls. */
    void (*set_deadline)(qm_backend *b, int64_t deadline);
} qm_backend_ops;

struct qm_backend {
    const qm_backend_ops *ops;
    uint64_t key; /* its own; 0: not acquired, or a directory */
    void (*on_busy)(void *opaque); /* see qm__vault_on_busy() */
    void *busy_opaque;
};

static inline bool
qm__backend_may_write(bool acquired, GError **error)
{
    return acquired || qm__fail(error, QM_ERROR_CONFLICT,
                                "this node has not acquired it for writing");
}

extern const qm_backend_ops qm__vault_lun_ops;  /* vault-lun.c */
extern const qm_backend_ops qm__vault_ceph_ops; /* vault-ceph.c */
extern const qm_backend_ops qm__vault_dir_ops;  /* vault-dir.c */
const qm_backend_ops *qm__vault_backend(const qm_url *url);

/* Shared by vault-dir.c and vault-dir-pool.c. */
extern const qm_pool_ops qm__pool_dir_ops;
#define QM_DIR_IMAGE "image." /* followed by its ID */
const char *qm__dir_area_name(qm_area area);

#define QM_HISTORY_SLOTS 1024         /* entries kept */
#define QM_HISTORY_SIZE  512          /* bytes, one encoded entry */
#define QM_XML_MAX       (512 * 1024) /* bytes, header included */
#define QM_DISKS_SIZE    8192         /* bytes, all notes of disks */
/* Bytes of one copy, header included. */
#define QM_PART_SOURCES_MAX     (64 * 1024)
#define QM_PART_NVRAM_MAX       (768 * 1024)
#define QM_PART_TPM_MAX         (256 * 1024)
#define QM_PART_FINGERPRINT_MAX (64 * 1024)
#define QM_PART_SECRET_MAX      4096

/* vault.c, for image and move code inside the library. */
bool qm__vault_image(qm_vault *vault, uint64_t image_id, bool for_writing,
                     qm_store **ret_store, GError **error);
/* One entry; false: it is not there, or cannot be read.  The whole history is
 * half a MiB. */
bool
qm__vault_history_at(qm_vault *vault, uint64_t sequence, qm_history *ret_entry);
void qm__vault_set_deadline(qm_vault *vault, int64_t deadline);
/* @fn is called every few seconds while an acquire waits for a file lock. */
void qm__vault_on_busy(qm_vault *vault, void (*fn)(void *), void *opaque);
void qm__vault_prepare(qm_vault *vault);
/* Does an acquire wait for the holder, instead of preempting it? */
bool qm__vault_has_lock(const qm_vault *vault);
bool qm__vault_acquired(qm_vault *vault);
/* After this node's last write: another node can acquire the vault at once. */
void qm__vault_yield(qm_vault *vault);

/* change-xml.c: replaces the domain XML, and says so in the history: @cause.
 * Needs qm_vault_acquire(), which read @record. */
bool
qm__vault_change_xml(qm_vault *vault, const qm_node *self, qm_record *record,
                     const char *xml, const char *cause, GError **error);

/* Writes @record without a change of state, with @cause in the history. */
bool qm__vault_amend(qm_vault *vault, const qm_node *self, qm_record *record,
                     const char *cause, GError **error);

/* disk-note.c, part.c.  Writing needs qm_vault_acquire(). */
bool qm__vault_read_area(qm_vault *vault, qm_area area, unsigned copy,
                         void *buf, size_t length, GError **error);
bool qm__vault_write_area(qm_vault *vault, qm_area area, unsigned copy,
                          const void *buf, size_t length, GError **error);

#endif
