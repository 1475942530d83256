# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Configure the bridge for ifupdown
  ansible.builtin.copy:
    dest: /etc/network/interfaces.d/quickmig-{{ quickmig_bridge }}
    content: |
      auto {{ quickmig_bridge }}
      iface {{ quickmig_bridge }} inet manual
          bridge_ports {{ quickmig_bridge_port }}
          bridge_stp off
          bridge_fd 0
    mode: "0644"

- name: Bring the bridge up
  ansible.builtin.command:
    argv: [ifup, "{{ quickmig_bridge }}"]
    creates: /sys/class/net/{{ quickmig_bridge }}
