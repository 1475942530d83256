# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Check the inventory and the hosts
  ansible.builtin.import_tasks: check.yml

- name: Install the packages
  ansible.builtin.import_tasks: packages.yml

- name: Authenticate pcs
  ansible.builtin.include_tasks: pcs.yml
  when: quickmig_new | length > 0 or quickmig_needs_arbiter

- name: Set up the nodes
  ansible.builtin.include_tasks: node.yml
  when: inventory_hostname in quickmig_names
