# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
groups:
  - name: quickmig
    rules:
      # As the other nodes see it; a node in standby keeps exporting its last file.
      - alert: QuickmigNodeDown
        expr: min by (node) (quickmig_node_online and on (instance) time() - quickmig_survey_timestamp_seconds < 120) == 0
        for: 1m
        annotations:
          summary: "{{ $labels.node }} is offline; see quickmig incidents"
      - alert: QuickmigClusterDown
        expr: absent(time() - quickmig_survey_timestamp_seconds < 120)
        for: 1m
        annotations:
          summary: "No node updates its metrics"
      - alert: QuickmigVmCannotFailOver
        expr: sum by (resource) (quickmig_vm_failover_nodes{state=~"ready|unverified"}) == 0
        for: 5m
        annotations:
          summary: "{{ $labels.resource }} can start on no other node; see quickmig doctor"
      - alert: QuickmigFailoverNodeFailed
        expr: quickmig_vm_failover_nodes{state="failed"} > 0
        for: 15m
        annotations:
          summary: "A node cannot start {{ $labels.resource }}; see quickmig doctor"
      - alert: QuickmigFailoverNotVerified
        expr: |
          quickmig_vm_failover_nodes{state="unverified"} > 0
            and ignoring (state) quickmig_vm_failover_nodes{state="ready"} == 0
        for: 6h
        annotations:
          summary: "{{ $labels.resource }} has no current rehearsal; run quickmig verify"
      - alert: QuickmigVmDown
        expr: max by (resource) (quickmig_vm_here) == 0
        for: 2m
        annotations:
          summary: "{{ $labels.resource }} runs nowhere (this includes stopped VMs)"
      - alert: QuickmigVmWaitingForStorage
        expr: max by (resource) (quickmig_vm_waiting_for_storage) == 1
      - alert: QuickmigGuestUnhealthy
        expr: quickmig_vm_health{quickmig_vm_health=~"unresponsive|unhealthy|crashed|paused|no-storage|unchecked"} == 1
      - alert: QuickmigUplinkDown
        expr: max by (instance) (quickmig_vm_no_carrier) == 1
      - alert: QuickmigBackupFailed
        expr: max by (resource) (quickmig_vm_backup_failed) == 1
      - alert: QuickmigBackupOld
        expr: min by (resource) (quickmig_vm_backup_overdue) == 1
      - alert: QuickmigRestoreFailed
        expr: max by (resource) (quickmig_vm_failed_restores) > 0
      # After a crash or failover (from RUNNING), or with an unusable saved state.
      - alert: QuickmigGuestColdBooted
        expr: increase(quickmig_transitions_total{from=~"RUNNING|SAVED",to="RUNNING"}[10m]) > 0
      - alert: QuickmigStorageReconnected
        expr: increase(quickmig_gate_reconnects_total[10m]) > 0
      - alert: QuickmigWritesSlow
        expr: |
          rate(quickmig_gate_seconds_total{operation="write"}[5m])
            / rate(quickmig_gate_requests_total{operation="write"}[5m]) > 0.1
      # quickmigd has stopped updating the file; it does not run on a node in standby.
      - alert: QuickmigMetricsStale
        expr: time() - quickmig_survey_timestamp_seconds > 120
