# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# A new node needs its network and storage before it joins: it may get VMs at once.
- name: Connect the nodes
  ansible.builtin.import_tasks: peers.yml

- name: Create the bridge
  ansible.builtin.include_tasks: bridge.yml
  when: quickmig_bridge != '' and quickmig_bridge not in ansible_facts.interfaces

- name: Put new VMs on the bridge
  ansible.builtin.include_tasks: default-network.yml
  when: quickmig_bridge != ''

- name: Set up the shared directory
  ansible.builtin.include_tasks: directory.yml
  when: quickmig_uses_directory

- name: Store the Ceph key
  ansible.builtin.include_tasks: ceph.yml
  when: quickmig_ceph != ''

- name: Prepare migrations
  ansible.builtin.import_tasks: migration.yml

# A typo in the inventory must not replace settings that work.
- name: Log in to the node's BMC from another node
  ansible.builtin.command:
    cmd: "{{ quickmig_bmc_agent }}"
    stdin: |
      action=status
      password={{ quickmig_bmc_password }}
      {% for name, value in quickmig_fencing.options.items() %}
      {{ name }}={{ value }}
      {% endfor %}
  delegate_to: "{{ quickmig_peer }}"
  when: quickmig_bmc != ''
  changed_when: false
  failed_when: false
  register: quickmig_login
  no_log: true

- name: Require a BMC whose host is on
  ansible.builtin.assert:
    that: quickmig_login.rc == 0
    fail_msg: >-
      {{ quickmig_bmc_agent }} on {{ quickmig_peer }} does not get the status "on" from {{ quickmig_bmc }}.
      Check the BMC's address, user and password.
    quiet: true
  when: quickmig_bmc != ''

- name: Store the BMCs' passwords outside the CIB
  ansible.builtin.copy:
    dest: "{{ quickmig_state_dir }}/bmc-{{ item }}"
    content: |
      #!/bin/sh
      printf '%s\n' {{ hostvars[item].quickmig_bmc_password | string | quote }}
    mode: "0700"
  loop: "{{ quickmig_names }}"
  when: hostvars[item].quickmig_fencing.bmc != ''
  no_log: true
  diff: false

- name: Form the cluster
  ansible.builtin.import_tasks: cluster.yml

- name: Set up watchdog fencing
  ansible.builtin.include_tasks: watchdog.yml
  when: quickmig_uses_watchdog

- name: Configure fencing
  ansible.builtin.include_tasks: fencing.yml
  when: inventory_hostname == quickmig_leader

# Each item is included separately, so only one node is down at a time.
- name: Test fencing
  ansible.builtin.include_tasks: fence-test.yml
  loop: "{{ quickmig_names }}"
  loop_control:
    loop_var: quickmig_target
  when:
    - inventory_hostname == quickmig_target
    - quickmig_node.tested_fencing != quickmig_fencing_digest

- name: Install curl for webhooks
  ansible.builtin.apt:
    name: [curl, ca-certificates]
  when: quickmig_receivers | select('match', 'http') | list | length > 0

- name: Finish on one node
  when: inventory_hostname == quickmig_leader
  block:
    - name: Add the vault pool, and test it on every node
      ansible.builtin.command:
        argv: [quickmig, pool, add, --json, "{{ quickmig_pool }}", "{{ quickmig_ceph or quickmig_directory ~ '/vaults' }}"]
      register: quickmig_added
      changed_when: quickmig_added.rc == 0 and (quickmig_added.stdout | from_json).added

    - name: Set the defaults of quickmig protect
      ansible.builtin.shell:
        cmd: |
          set -euo pipefail
          property() { crm_attribute --type crm_config --name {{ item.key }} "$@"; }
          value={{ item.value | quote }}
          [[ $(property --query --quiet --default '') != "$value" ]] || exit 0
          if [[ -n $value ]]; then property --update "$value"; else property --delete; fi
          echo changed
        executable: /bin/bash
      vars:
        quickmig_defaults:
          quickmig-migration-uri: "{{ 'qemu+ssh://%n/system' if quickmig_transport == 'direct' else '' }}"
          quickmig-image-secret: "{{ quickmig_memory_secret if quickmig_memory_key else '' }}"
      loop: "{{ quickmig_defaults | dict2items }}"
      register: quickmig_property
      changed_when: quickmig_property.stdout != ''

    - name: Add the receivers of notifications
      ansible.builtin.command:
        cmd: quickmig notify add --json {{ '--heartbeat' if item in [quickmig_heartbeat] | flatten else '' }} -
        stdin: "{{ item }}"
      loop: "{{ quickmig_receivers }}"
      register: quickmig_notified
      changed_when: quickmig_notified.rc == 0 and (quickmig_notified.stdout | from_json).changed
      failed_when: false
      no_log: true

    - name: Report a receiver that was refused
      ansible.builtin.fail:
        msg: "{{ item }}"
      loop: "{{ quickmig_notified.results | default([]) | rejectattr('rc', 'eq', 0) | map(attribute='stderr') | list }}"

    - name: Set the backup schedule
      ansible.builtin.command:
        cmd: quickmig schedule set --json {{ quickmig_backup }}
      register: quickmig_scheduled
      changed_when: quickmig_scheduled.rc == 0 and (quickmig_scheduled.stdout | from_json).changed
      when: quickmig_backup != ''

    - name: Check the cluster
      ansible.builtin.import_tasks: doctor.yml

- name: Report untested fencing
  ansible.builtin.debug:
    msg: >-
      Fencing of {{ inventory_hostname }} is NOT TESTED, because it runs {{ quickmig_busy | join(', ') }}.
      Move that elsewhere, and repeat this playbook.
  when: quickmig_busy | default([]) | length > 0
