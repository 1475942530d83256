/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_UUID_TEXT_H
#define QM_BASE_UUID_TEXT_H

#include <uuid/uuid.h>

/* In lower case.  The text lasts until the end of the enclosing block. */
#define QM_UUID_TEXT(uuid) qm__uuid_into(uuid, (char[UUID_STR_LEN]){0})

static inline const char *
qm__uuid_into(const uuid_t uuid, char *text)
{
    uuid_unparse_lower(uuid, text);
    return text;
}

#endif
