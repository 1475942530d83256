#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 300
#
# A stopped libvirtd and a wrong clock, on the simulated cluster.
cd "$(dirname "$0")" || exit
[[ ${QM_ALL:-no} == no ]] || exec ./run management
echo "omitted: the longer scenarios" >&2
exec ./run management/{libvirtd-stopped-without-quickmigd,poweroff-without-libvirtd} \
    management/{crash-without-libvirtd,stop-waits-for-libvirtd,clock-behind,restart-loop} \
    management/{stays-where-it-has-started,shutdown-without-libvirtd}
