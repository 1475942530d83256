#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# promtool accepts the alert rules, and they notice a node that is down.
set -euo pipefail
cd "$(dirname "$0")/../../contrib"
command -v promtool >/dev/null || {
    echo "SKIP: promtool is missing"
    exit 77
}

promtool check rules prometheus-rules.yml
promtool test rules /dev/stdin <<YAML
rule_files: [$PWD/prometheus-rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'quickmig_survey_timestamp_seconds{instance="a"}', values: 0+60x10}
      - {series: 'quickmig_node_online{instance="a",node="n1"}', values: 1+0x10}
      - {series: 'quickmig_node_online{instance="a",node="n2"}', values: 0+0x10}
      - {series: 'quickmig_survey_timestamp_seconds{instance="stale"}', values: 0+0x10}
      - {series: 'quickmig_node_online{instance="stale",node="n1"}', values: 0+0x10}
    alert_rule_test:
      - {eval_time: 8m, alertname: QuickmigClusterDown}
      - eval_time: 8m
        alertname: QuickmigNodeDown
        exp_alerts:
          - exp_labels: {node: n2}
            exp_annotations: {summary: n2 is offline; see quickmig incidents}
YAML
