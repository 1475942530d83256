# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# SBD starts only now that the quorum device votes: without it, the restart of
# one of two nodes would reset the other.
- name: Shorten the quorum device's timeouts
  ansible.builtin.command: pcs quorum device update {{ quickmig_quorum_timeouts }}
  when:
    - inventory_hostname == quickmig_leader
    - quickmig_existing.quorum_device != ''
    - ('sync_timeout=' ~ quickmig_node.quorum_sync_timeout) not in quickmig_quorum_timeouts.split()
  changed_when: true

# The delay keeps a node that boots quickly from rejoining before it counts as fenced.
- name: Configure SBD
  ansible.builtin.lineinfile:
    path: /etc/default/sbd
    regexp: ^{{ item.key }}=
    line: "{{ item.key }}={{ item.value }}"
  vars:
    quickmig_settings:
      SBD_WATCHDOG_DEV: "{{ quickmig_watchdog }}"
      SBD_WATCHDOG_TIMEOUT: 10
      SBD_DELAY_START: "yes"
  loop: "{{ quickmig_settings | dict2items }}"
  register: quickmig_sbd_settings

# Debian's package enables it without telling systemd.
- name: Enable SBD
  ansible.builtin.systemd:
    name: sbd
    daemon_reload: true
    enabled: true

# Each item is included separately, so only one node is down at a time.
- name: Start SBD
  ansible.builtin.include_tasks: restart.yml
  loop: "{{ quickmig_names }}"
  loop_control:
    loop_var: quickmig_target
  when:
    - inventory_hostname == quickmig_target
    - quickmig_sbd_settings is changed or not quickmig_node.sbd_runs

- name: Refresh the node's state
  ansible.builtin.import_tasks: online.yml

# Pacemaker would exit on a node without it.
- name: Require SBD on every node
  ansible.builtin.assert:
    that: quickmig_node.sbd_runs
    fail_msg: SBD does not run on {{ inventory_hostname }}. See "journalctl -u sbd".
    quiet: true

- name: Let Pacemaker rely on the watchdogs
  ansible.builtin.command: crm_attribute --type crm_config --name stonith-watchdog-timeout --update 20s
  when: inventory_hostname == quickmig_leader and quickmig_node.watchdog_wait != '20s'
  changed_when: true
