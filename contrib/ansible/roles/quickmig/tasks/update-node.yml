# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Refuse to reboot the Ansible controller
  ansible.builtin.assert:
    that: not quickmig_is_controller
    fail_msg: Run this playbook on a machine outside the cluster.
    quiet: true

# An unfinished update causes findings of its own, such as the standby.
- name: Check the cluster
  ansible.builtin.import_tasks: doctor.yml
  when: not quickmig_node.updating

- name: Take the node out of the cluster
  ansible.builtin.include_tasks: drain.yml
  when: quickmig_node.running

- name: Look for remaining VMs
  ansible.builtin.import_tasks: empty.yml

- name: Stop the cluster on this node
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: stopped
  loop: [pacemaker, corosync]

- name: Upgrade the packages
  ansible.builtin.import_tasks: upgrade.yml

- name: Look for VMs that were started meanwhile
  ansible.builtin.import_tasks: empty.yml

- name: Reboot
  ansible.builtin.reboot:
    reboot_timeout: "{{ quickmig_reboot_timeout }}"

- name: Start the cluster on this node
  ansible.builtin.systemd:
    name: pacemaker
    state: started

- name: Wait until it has rejoined
  ansible.builtin.import_tasks: online.yml

- name: Verify the node
  block:
    # quickmigd, which rehearses, does not run in standby.
    - name: End the standby
      ansible.builtin.command: crm_attribute --node {{ inventory_hostname }} --name standby --delete
      changed_when: true

    - name: Wait until the cluster is idle
      ansible.builtin.command: crm_resource --wait --timeout 300s
      changed_when: false

    - name: Rehearse the start of its VMs
      ansible.builtin.command: quickmig verify --json --node {{ inventory_hostname }}
      register: quickmig_verified
      changed_when: false
      # doctor reports the failures, but not those of VMs that may not run here.
      failed_when: quickmig_verified.rc > 1 or 'error' in quickmig_verified.stdout | from_json

    - name: Check the cluster again
      ansible.builtin.import_tasks: doctor.yml
  rescue:
    - name: Put the node back into standby
      ansible.builtin.command: quickmig drain --yes {{ inventory_hostname }}
      changed_when: true

    - name: Stop the update
      ansible.builtin.fail:
        msg: "{{ inventory_hostname }} failed the check above, and stays in standby. Fix the cause, and repeat this playbook."

- name: Return its VMs
  ansible.builtin.command: quickmig undrain --yes {{ inventory_hostname }}
  changed_when: true

- name: Record that the update is finished
  ansible.builtin.file:
    path: "{{ quickmig_state_dir }}/updating"
    state: absent
