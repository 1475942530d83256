# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Count the votes
  ansible.builtin.command: corosync-quorumtool -s
  register: quickmig_votes
  changed_when: false

- name: Require that the cluster can spare the node
  ansible.builtin.assert:
    that:
      - quickmig_node.members | difference(quickmig_node.online) | length == 0
      - quickmig_node.standby | difference([inventory_hostname]) | length == 0
      - >-
        quickmig_votes.stdout | regex_findall('Total votes: +([0-9]+)') | first | int
        > quickmig_votes.stdout | regex_findall('Quorum: +([0-9]+)') | first | int
    fail_msg: The cluster cannot spare {{ inventory_hostname }}. Another node is offline or in standby, or the quorum device is down.
    quiet: true

- name: List the protected VMs
  ansible.builtin.command: quickmig status --json
  register: quickmig_status
  changed_when: false

- name: Refuse a node with unprotected VMs
  vars:
    quickmig_unprotected: "{{ quickmig_node.vms | difference((quickmig_status.stdout | from_json).vms | map(attribute='vm')) }}"
  ansible.builtin.assert:
    that: quickmig_unprotected | length == 0
    fail_msg: "{{ inventory_hostname }} runs unprotected VMs: {{ quickmig_unprotected | join(', ') }}. Protect them, or shut them down."
    quiet: true

- name: Record that the update has begun
  ansible.builtin.copy:
    dest: "{{ quickmig_state_dir }}/updating"
    content: ""
    mode: "0600"

- name: Drain the node
  ansible.builtin.command: quickmig drain --yes {{ inventory_hostname }}
  changed_when: true
