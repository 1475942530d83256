# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# No service is restarted, because a reboot follows.
- name: Upgrade Debian's packages
  ansible.builtin.apt:
    upgrade: safe
    force_apt_get: true
    policy_rc_d: "{{ omit if quickmig_simulate | default(false) else 101 }}"
  register: quickmig_upgraded

- name: Upgrade quickmig's packages
  ansible.builtin.apt:
    deb: "{{ quickmig_state_dir }}/{{ item }}.deb"
    install_recommends: false
  # The page's dependency on the new quickmig cannot be simulated.
  loop: "{{ quickmig_package_names[:1] if quickmig_simulate | default(false) else quickmig_package_names }}"
  register: quickmig_installed
