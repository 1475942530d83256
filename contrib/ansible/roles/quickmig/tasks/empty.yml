# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Read the node's state
  quickmig.cluster.node_facts:

- name: Require a node without VMs
  ansible.builtin.assert:
    that: quickmig_node.vms | length == 0
    fail_msg: "{{ inventory_hostname }} still runs {{ quickmig_node.vms | join(', ') }}. Shut that down, and repeat this playbook."
    quiet: true
