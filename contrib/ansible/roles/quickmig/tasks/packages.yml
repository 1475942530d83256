# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Create the playbooks' state directory
  ansible.builtin.file:
    path: "{{ quickmig_state_dir }}"
    state: directory
    mode: "0700"

- name: Install the quorum server
  ansible.builtin.apt:
    name: [corosync-qnetd, pcs, pacemaker-common]  # pcsd needs its group haclient
    install_recommends: false
    update_cache: "{{ quickmig_needs_arbiter }}"
  when: inventory_hostname in quickmig_arbiters

- name: Install the nodes' packages
  when: inventory_hostname in quickmig_names
  block:
    - name: Provide quickmig's packages
      ansible.builtin.import_tasks: package-files.yml

    - name: Look for a time daemon
      ansible.builtin.command: dpkg-query -W -f '${db:Status-Status} ${Provides}\n' chrony ntpsec openntpd systemd-timesyncd
      register: quickmig_clocks
      changed_when: false
      failed_when: quickmig_clocks.rc > 1

    - name: Install Debian's packages
      ansible.builtin.apt:
        name: >-
          {{ ['corosync', 'pacemaker', 'pacemaker-cli-utils', 'pcs', 'resource-agents', 'ipmitool', 'logrotate',
              'libvirt-daemon-system', 'libvirt-clients', 'qemu-system-x86', 'qemu-block-extra', 'qemu-utils',
              'ovmf', 'swtpm-tools', 'virtinst', 'virtnbdbackup', 'xz-utils']
             + (['fence-agents'] if ansible_facts.distribution_release == 'bookworm' else quickmig_agent_packages)
             + ([] if quickmig_clocks.stdout is search('(?m)^installed .*time-daemon') else ['chrony'])
             + ([] if quickmig_package_dir else ['quickmig'] + (['cockpit-quickmig'] if quickmig_cockpit | bool else []))
             + (['cockpit', 'cockpit-machines', 'gir1.2-libosinfo-1.0', 'python3-gi', 'sudo'] if quickmig_cockpit | bool else [])
             + (['corosync-qdevice'] if quickmig_arbiters else [])
             + (['sbd'] if quickmig_sbd_device or quickmig_uses_watchdog else [])
             + (['nfs-common'] if quickmig_nfs else [])
             + (['ceph-common'] if quickmig_ceph else [])
             + (['bridge-utils'] if quickmig_bridge_port else []) }}
        install_recommends: false
        update_cache: true

    # Upgrades are left to the update playbook.
    - name: Install quickmig's packages
      ansible.builtin.apt:
        deb: "{{ quickmig_state_dir }}/{{ item }}.deb"
        install_recommends: false
      loop: "{{ quickmig_package_names }}"
      when: item not in quickmig_node.packages

    - name: Start Cockpit
      ansible.builtin.systemd:
        name: cockpit.socket
        enabled: true
        state: started
      when: quickmig_cockpit | bool
