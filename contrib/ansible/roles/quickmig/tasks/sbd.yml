# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Initialize the SBD device if it is blank
  ansible.builtin.shell:
    cmd: |
      set -euo pipefail
      device={{ quickmig_sbd_device | quote }}
      refuse() { echo "$device $1" >&2; exit 1; }
      [[ -b $device ]] || refuse "is not a block device"
      if sbd -d "$device" dump &>/dev/null; then
          [[ -z $(sbd -d "$device" list) ]] || refuse "is used by another cluster"
      elif cmp -s -n 4M "$device" /dev/zero && [[ -z $(wipefs --no-act "$device") ]]; then
          sbd -d "$device" -1 10 -4 20 create
      else
          refuse "contains data: erase it, or choose another device"
      fi
    executable: /bin/bash
  register: quickmig_initialized
  changed_when: quickmig_initialized.stdout != ''

# pcs's validation opens the watchdog, which can reset a host with VMs.  The delay
# keeps a node that boots quickly from rejoining before it counts as fenced.
- name: Enable SBD
  ansible.builtin.command: >-
    pcs stonith sbd enable device={{ quickmig_sbd_device | quote }} SBD_DELAY_START=yes --no-watchdog-validation
    {% for host in quickmig_existing.members or quickmig_names %}
    watchdog={{ hostvars[host].quickmig_fencing.watchdog | quote }}@{{ host }}
    {% endfor %}
  changed_when: true
