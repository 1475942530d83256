#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 450
#
# Variations of logic, on the simulated cluster.
cd "$(dirname "$0")" || exit
mapfile -t names < <(basename -s .sim scenarios/*.sim |
    grep -vxE -e 'oracle|sweeps|arrivals|give-way|hung-.*|lost-storage|retries|scale' \
        -e 'stalled-recovery|interrupted-moves|management|fixes|advice' \
        -e 'stops|local-faults|events')
exec ./run "${names[@]}"
