# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# A node whose SBD already runs would be reset if the others lost quorum.
- name: Wait until the cluster can spare the node's vote
  ansible.builtin.command: corosync-quorumtool -s
  register: quickmig_votes
  until: >-
    quickmig_votes.rc == 0 and
    quickmig_votes.stdout | regex_findall('Total votes: +([0-9]+)') | first | int
    > quickmig_votes.stdout | regex_findall('Quorum: +([0-9]+)') | first | int
  retries: 12
  delay: 5
  changed_when: false

- name: Refresh the node's state
  ansible.builtin.import_tasks: online.yml

- name: Decide whether the node needs a drain
  ansible.builtin.set_fact:
    quickmig_drains: "{{ quickmig_node.vms | length > 0 or quickmig_node.updating }}"

- name: Migrate its VMs away
  ansible.builtin.include_tasks: drain.yml
  when: quickmig_drains

- name: Stop the cluster on this node
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: stopped
  loop: [pacemaker, corosync]

- name: Start the cluster on this node
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: started
  loop: "{{ ['corosync'] + (['corosync-qdevice'] if quickmig_arbiters else []) + ['pacemaker'] }}"

- name: Wait until it has rejoined
  ansible.builtin.import_tasks: online.yml

- name: Return its VMs
  ansible.builtin.command: quickmig undrain --yes {{ inventory_hostname }}
  when: quickmig_drains
  changed_when: true

- name: Record that the restart is finished
  ansible.builtin.file:
    path: "{{ quickmig_state_dir }}/updating"
    state: absent
