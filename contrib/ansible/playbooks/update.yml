# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Look for an unfinished update
  hosts: quickmig_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_pipelining: true
  tasks:
    - name: Read the node's state
      quickmig.cluster.node_facts:

    - name: Put its node first
      ansible.builtin.group_by:
        key: quickmig_{{ 'unfinished' if ansible_facts.quickmig_node.updating else 'waiting' }}
      changed_when: false

- name: Update one node at a time
  hosts: "{{ groups.quickmig_unfinished | default([]) + groups.quickmig_nodes | default([]) }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  serial: 1
  vars:
    ansible_pipelining: true
  tasks:
    - name: Update the node
      ansible.builtin.import_role:
        name: quickmig.cluster.quickmig
        tasks_from: update
