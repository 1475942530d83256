# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# virt-install and cockpit-machines use the network "default".  Debian's is an inactive
# NAT network, which would end at its node.  One that is in use stays as it is.
- name: Connect libvirt's default network to the bridge
  ansible.builtin.shell:
    cmd: |
      set -euo pipefail
      bridge={{ quickmig_bridge | escape | string | quote }}
      dir=/etc/libvirt/qemu
      active=$(virsh net-list --name)
      ! grep -qx default <<<"$active" && [[ ! -e $dir/networks/autostart/default.xml ]] || exit 0
      ! grep -qs "<source network='default'" $dir/*.xml || exit 0
      [[ ! -e $dir/networks/default.xml ]] || virsh net-undefine default
      virsh net-define /dev/stdin <<<"<network><name>default</name><forward mode='bridge'/><bridge name='$bridge'/></network>"
      virsh net-autostart default
      virsh net-start default
    executable: /bin/bash
  register: quickmig_network
  changed_when: quickmig_network.stdout != ''
