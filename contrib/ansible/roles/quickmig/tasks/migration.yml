# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Check the transport and the key
  ansible.builtin.assert:
    that:
      - quickmig_transport in ['vault', 'direct']
      - quickmig_memory_key == '' or quickmig_memory_key | length >= 32
    fail_msg: Set quickmig_transport to vault or direct. quickmig_memory_key needs at least 32 characters.
    quiet: true

- name: Encrypt the memory
  when: quickmig_memory_key != ''
  block:
    # A new value would make the existing saved states and TPM states unreadable.
    - name: Store the key in a libvirt secret
      ansible.builtin.shell:
        cmd: |
          set -euo pipefail
          uuid={{ quickmig_memory_secret }}
          read -r key
          if old=$(virsh -q secret-get-value "$uuid"); then
              [[ $old == "$key" ]] || exit 3
              exit 0
          fi
          virsh secret-define /dev/stdin <<<"<secret ephemeral='no' private='no'><uuid>$uuid</uuid></secret>"
          printf %s "$key" | virsh secret-set-value "$uuid" --file /dev/stdin
        stdin: "{{ quickmig_memory_key | b64encode }}"
        executable: /bin/bash
      register: quickmig_stored
      changed_when: quickmig_stored.stdout != ''
      failed_when: quickmig_stored.rc not in [0, 3]
      no_log: true

    - name: Refuse another key
      ansible.builtin.assert:
        that: quickmig_stored.rc == 0
        fail_msg: >-
          quickmig_memory_key differs from the libvirt secret {{ quickmig_memory_secret }} on
          {{ inventory_hostname }}, which the VMs need. Put the earlier key back into the inventory.
        quiet: true
