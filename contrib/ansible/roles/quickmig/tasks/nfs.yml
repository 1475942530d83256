# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Check what is mounted
  ansible.builtin.command:
    argv: [findmnt, --noheadings, --output, SOURCE, --mountpoint, "{{ quickmig_directory }}"]
  register: quickmig_mounted
  changed_when: false
  failed_when: quickmig_mounted.rc > 1

- name: Create the mount point  # noqa: risky-file-permissions (an existing one keeps its mode)
  ansible.builtin.file:
    path: "{{ quickmig_directory }}"
    state: directory
  when: quickmig_mounted.rc != 0

- name: Look for files that the mount would hide
  ansible.builtin.command:
    argv: [ls, -A, "{{ quickmig_directory }}"]
  register: quickmig_hidden
  changed_when: false
  when: quickmig_mounted.rc != 0

- name: Refuse a directory that is in use
  ansible.builtin.assert:
    that: >-
      (quickmig_mounted.stdout.rstrip('/') == quickmig_nfs.rstrip('/')
      if quickmig_mounted.rc == 0 else quickmig_hidden.stdout == '')
    fail_msg: "{{ quickmig_directory }} contains files or another mount. Set quickmig_directory to an empty directory."
    quiet: true

# Only an export that can be mounted goes into /etc/fstab.
- name: Mount the export  # noqa: command-instead-of-module (ansible-core has none)
  ansible.builtin.command:
    argv: [mount, -t, nfs4, -o, "{{ quickmig_nfs_options }}", "{{ quickmig_nfs }}", "{{ quickmig_directory }}"]
  when: quickmig_mounted.rc != 0
  changed_when: true

- name: Mount the export at boot
  ansible.builtin.lineinfile:
    path: /etc/fstab
    regexp: ^[^#\s]+\s+{{ quickmig_directory | regex_escape }}\s
    line: "{{ quickmig_nfs }} {{ quickmig_directory }} nfs4 {{ quickmig_nfs_options }} 0 0"
  notify: Reload systemd
