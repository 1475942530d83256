# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Read the node's state
  quickmig.cluster.node_facts:

- name: Look for updates
  check_mode: false
  block:
    - name: Create the playbooks' state directory
      ansible.builtin.file:
        path: "{{ quickmig_state_dir }}"
        state: directory
        mode: "0700"

    - name: Provide quickmig's packages
      ansible.builtin.import_tasks: package-files.yml

    - name: Refresh the package lists
      ansible.builtin.apt:
        update_cache: true
      changed_when: false

- name: Simulate the upgrade
  ansible.builtin.import_tasks: upgrade.yml
  check_mode: true
  vars:
    quickmig_simulate: true
  when: not quickmig_node.updating

- name: Update the node
  ansible.builtin.include_tasks: update-node.yml
  vars:
    quickmig_expected_warnings: [versions, storage-loss]  # the drains end the latter
  when:
    - not ansible_check_mode
    - >-
      quickmig_node.updating or quickmig_node.reboot_required or quickmig_always_reboot | bool
      or quickmig_upgraded is changed or quickmig_installed is changed
