# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Set up the cluster
  hosts: "{{ groups.quickmig_nodes | default([]) + groups.quickmig_quorum | default([]) }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_pipelining: true
  tasks:
    - name: Set up the hosts
      ansible.builtin.import_role:
        name: quickmig.cluster.quickmig
