# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Mount NFS
  ansible.builtin.include_tasks: nfs.yml
  when: quickmig_nfs != ''

- name: Find the directory's file system
  ansible.builtin.command:
    argv: [findmnt, --noheadings, --output, TARGET, --target, "{{ quickmig_directory }}"]
  register: quickmig_mount_point
  changed_when: false
  failed_when: quickmig_mount_point.rc > 1

- name: Require shared storage
  ansible.builtin.assert:
    that: quickmig_mount_point.stdout not in ['', '/']
    fail_msg: Set quickmig_nfs or quickmig_ceph, or mount a shared file system at {{ quickmig_directory }}.
    quiet: true

# virt-install and cockpit-machines create disks in the pool "default".
- name: Define a libvirt storage pool for disk images
  ansible.builtin.shell:
    cmd: |
      set -euo pipefail
      path={{ (quickmig_directory ~ '/images') | quote }}
      ! grep -qsF "<path>$path</path>" /etc/libvirt/storage/*.xml || exit 0
      name=default
      [[ ! -e /etc/libvirt/storage/default.xml ]] || name=quickmig
      mkdir -p -m 711 "$path"
      virsh pool-define-as $name dir --target "$path"
      virsh pool-autostart $name
      virsh pool-start $name
    executable: /bin/bash
  register: quickmig_images
  changed_when: quickmig_images.stdout != ''
