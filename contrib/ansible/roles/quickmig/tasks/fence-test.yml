# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Refresh the node's state
  ansible.builtin.import_tasks: online.yml

- name: Decide whether the node may be reset
  ansible.builtin.set_fact:
    quickmig_busy: "{{ quickmig_node.vms + (['this playbook'] if quickmig_is_controller else []) }}"

- name: Reset the node
  when: quickmig_busy | length == 0
  any_errors_fatal: false  # it would skip the rescue
  block:
    - name: Keep VMs off the node until it reboots
      ansible.builtin.command: crm_attribute --node {{ inventory_hostname }} --name standby --update on --lifetime reboot
      changed_when: true

    - name: Wait until the cluster is idle
      ansible.builtin.command: crm_resource --wait --timeout 300s
      changed_when: false

    - name: Check again that the node has no VMs
      quickmig.cluster.node_facts:
      register: quickmig_before
      failed_when: quickmig_before.ansible_facts.quickmig_node.vms | length > 0

    - name: Flush the node's disks
      ansible.builtin.command: sync --file-system / /etc /usr /var
      changed_when: false

    - name: Fence {{ quickmig_target }}
      ansible.builtin.command: stonith_admin --reboot {{ inventory_hostname }}
      delegate_to: "{{ quickmig_peer }}"
      changed_when: true

    - name: Wait until it has booted
      ansible.builtin.wait_for_connection:
        timeout: "{{ quickmig_reboot_timeout }}"

    - name: Read its boot ID
      ansible.builtin.slurp:
        src: /proc/sys/kernel/random/boot_id
      register: quickmig_boot

    - name: Check that it was reset
      ansible.builtin.assert:
        that: quickmig_boot.content | b64decode | trim != quickmig_before.ansible_facts.quickmig_node.boot_id
        fail_msg: Fencing reported success, but {{ inventory_hostname }} was not reset. Check its BMC's address.
        quiet: true

    - name: Wait until it has rejoined
      ansible.builtin.import_tasks: online.yml

    - name: Record the test
      ansible.builtin.copy:
        dest: "{{ quickmig_state_dir }}/tested-fencing"
        content: "{{ quickmig_fencing_digest }}"
        mode: "0600"
  rescue:
    - name: End the standby
      ansible.builtin.command: crm_attribute --node {{ inventory_hostname }} --name standby --delete --lifetime reboot
      delegate_to: "{{ quickmig_peer }}"
      changed_when: true

    - name: Stop the set-up
      ansible.builtin.fail:
        msg: The fencing test of {{ inventory_hostname }} failed; see above.
      any_errors_fatal: true
