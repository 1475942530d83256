# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Require one version of each package
  ansible.builtin.assert:
    that: quickmig_package_names in [['quickmig'], ['quickmig', 'cockpit-quickmig']]
    fail_msg: "{{ quickmig_package_dir }} must contain one quickmig_*.deb, and at most one cockpit-quickmig_*.deb."
    quiet: true
  when: quickmig_package_dir != ''

- name: Copy quickmig's packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: "{{ quickmig_state_dir }}/{{ item | basename | split('_') | first }}.deb"
    mode: "0644"
  loop: "{{ quickmig_package_files }}"
