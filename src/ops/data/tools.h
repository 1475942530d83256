/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Runs qemu-img and virtnbdbackup for a session, which may have only its
 * context.
 */
#ifndef QM_TOOLS_H
#define QM_TOOLS_H

#include "session.h"
#include "base/strv.h"
#include "disk/tool-image.h"

#define QM_PARTIAL ".partial" /* ends the name of what is being written */

/* @doing: "copying disk vda", for progress and errors.  @ret_output may be
 * NULL. */
bool qm__run_tool(qm_session *s, const char *doing, const char *const *argv,
                  char **ret_output, GError **error);
/* Does the --help of @program mention @word? */
bool qm__program_offers(qm_session *s, const char *program, const char *word,
                        bool *ret, GError **error);
/* "PATH=..." with contrib/qemu-nbd and contrib/nbdinfo first.  Caller frees. */
char *qm__path_with_wrappers(void);
/* NOT_FOUND, naming the package. */
bool qm__need_tool(const char *program, const char *package, GError **error);

/* Reports "DOING: N %" every few seconds.  @due: 0 at first. */
void qm__report_percent(const qm_session *s, const char *doing,
                        uint64_t percent, int64_t *due);

/* qemu-img convert, for disk @target. */
bool
qm__image_convert(qm_session *s, const char *target, const qm_tool_image *from,
                  const char *const *options, const char *to, GError **error);
/* Copies what a guest sees of @from into a new file without a base. */
bool qm__image_copy(qm_session *s, const qm_disk *from, const char *to,
                    const char *format, GError **error);
/* Makes @path durable, with the owner and mode of @model if that exists. */
bool qm__image_finish(qm_session *s, const char *path, const char *model,
                      GError **error);
/* DIR/STEM.EXTENSION, with a number if that exists.  The caller frees. */
char *qm__unused_path(const char *dir, const char *stem, const char *extension);

#endif
