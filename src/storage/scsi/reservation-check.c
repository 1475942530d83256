/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Refuses a LUN that another program has reserved.
 */
#include "config.h"
#include "base/fail.h"
#include "reservation.h"

bool
qm__pr_check_usable(qm_lun *lun, int64_t deadline, uint32_t *ret_keys,
                    bool *ret_held, GError **error)
{
    g_auto(qm_pr_state) state = {0};

    if (!qm__lun_find_protection(lun, deadline, error) ||
        !qm__pr_read(lun, deadline, &state, error))
        return false;
    *ret_keys = state.keys != NULL ? state.keys->len : 0;
    *ret_held = qm__key_is_ours(state.holder);
    return state.holder == 0 || *ret_held ||
           qm__fail(error, QM_ERROR_FOREIGN,
                    "reserved by something that is not quickmig (key "
                    "0x%016" G_GINT64_MODIFIER "x): release it there first",
                    state.holder);
}
