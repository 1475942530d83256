# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Record that this playbook manages the node
  ansible.builtin.copy:
    dest: "{{ quickmig_state_dir }}/cluster"
    content: "{{ quickmig_cluster_name }}"
    mode: "0600"

- name: Configure Corosync
  when: inventory_hostname == quickmig_leader
  block:
    # Without --force, pcs also refuses the nodes of another cluster.
    - name: Create the cluster
      ansible.builtin.command: >-
        pcs cluster setup {{ quickmig_cluster_name | quote }}
        {% for host in quickmig_names %}
        {{ host }} addr={{ hostvars[host].quickmig_ip }} {{ 'addr=' ~ hostvars[host].quickmig_ip2 if quickmig_ip2 else '' }}
        {% endfor %}
      when: not quickmig_existing.configured
      changed_when: true

    - name: Add the second link
      ansible.builtin.command: >-
        pcs cluster link add
        {% for host in quickmig_existing.members %} {{ host }}={{ hostvars[host].quickmig_ip2 }} {% endfor %}
      when: quickmig_ip2 != '' and quickmig_existing.configured and quickmig_existing.links < 2
      changed_when: true

    - name: Set up SBD
      ansible.builtin.include_tasks: sbd.yml
      when: quickmig_sbd_device != '' and not (quickmig_existing.configured and quickmig_existing.sbd)

    - name: Add the new nodes
      ansible.builtin.command: >-
        pcs cluster node add {{ item }} addr={{ hostvars[item].quickmig_ip }}
        {{ 'addr=' ~ hostvars[item].quickmig_ip2 if quickmig_ip2 else '' }}
        {{ 'device=' ~ quickmig_sbd_device | quote if quickmig_sbd_device else '' }}
        {% if quickmig_sbd_device or quickmig_uses_watchdog %}
        watchdog={{ hostvars[item].quickmig_fencing.watchdog | quote }} --no-watchdog-validation
        {% endif %}
      loop: "{{ quickmig_new if quickmig_existing.configured else [] }}"
      changed_when: true

- name: Start the cluster
  ansible.builtin.systemd:
    name: "{{ item }}"
    enabled: true
    state: started
  loop: "{{ ['corosync', 'pacemaker'] + (['corosync-qdevice'] if quickmig_existing.quorum_device else []) }}"

- name: Wait for the nodes
  ansible.builtin.import_tasks: online.yml

- name: Add the quorum device
  ansible.builtin.command: >-
    pcs quorum device add {{ quickmig_quorum_timeouts if quickmig_uses_watchdog else '' }}
    model net host={{ quickmig_arbiters | first }} algorithm=ffsplit
  when: inventory_hostname == quickmig_leader and quickmig_needs_arbiter
  changed_when: true
