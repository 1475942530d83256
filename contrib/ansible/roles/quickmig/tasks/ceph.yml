# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Require a Ceph user and its key
  ansible.builtin.assert:
    that:
      - quickmig_ceph is match('ceph://[\w.-]+@')
      - quickmig_ceph_key != ''
    fail_msg: Set quickmig_ceph to ceph://USER@MONITORS/POOL, and quickmig_ceph_key to that user's key.
    quiet: true

- name: Define the libvirt secret
  vars:
    quickmig_usage: client.{{ quickmig_ceph | regex_replace('^ceph://|@.*', '') }} secret
  ansible.builtin.shell:
    cmd: |
      set -euo pipefail
      uuid=$(virsh -q secret-list | awk 'index($0, " {{ quickmig_usage }}") { print $1 }')
      if [[ -z $uuid ]]; then
          uuid={{ quickmig_usage | to_uuid }}
          virsh secret-define /dev/stdin <<<"<secret ephemeral='no' private='no'><uuid>$uuid</uuid>
              <usage type='ceph'><name>{{ quickmig_usage }}</name></usage></secret>"
      fi
      echo "$uuid"
    executable: /bin/bash
  register: quickmig_secret
  changed_when: quickmig_secret.stdout_lines | length > 1

- name: Set its value to quickmig_ceph_key
  ansible.builtin.shell:
    cmd: |
      set -euo pipefail
      uuid={{ quickmig_secret.stdout_lines | last | quote }}
      read -r key
      [[ $(virsh -q secret-get-value "$uuid") != "$key" ]] || exit 0
      printf %s "$key" | virsh secret-set-value "$uuid" --file /dev/stdin
    stdin: "{{ quickmig_ceph_key }}"
    executable: /bin/bash
  register: quickmig_stored
  changed_when: quickmig_stored.stdout != ''
  no_log: true
