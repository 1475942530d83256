/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The table of transports.
 */
#include "config.h"
#include "transport.h"

static const qm_transport *const transports[] = {
    &qm__transport_vault,
    &qm__transport_direct,
};

const qm_transport *
qm__transport_of(bool flag)
{
    return transports[flag];
}
