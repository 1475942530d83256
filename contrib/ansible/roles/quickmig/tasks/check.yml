# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# Nothing in this file changes a host.
- name: Require the whole cluster
  ansible.builtin.assert:
    that:
      - quickmig_names | length >= 2
      - quickmig_arbiters | length <= 1
      - quickmig_arbiters | intersect(quickmig_names) | length == 0
      - (quickmig_names + quickmig_arbiters) | difference(ansible_play_hosts) | length == 0
      - not ansible_check_mode
    fail_msg: >-
      The set-up needs at least two quickmig_nodes, and at most one other host in quickmig_quorum.
      It does not support --limit or --check.
    quiet: true

- name: Read the host's release and network
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", distribution, network]

- name: Require Debian on the nodes
  ansible.builtin.assert:
    that: ansible_facts.distribution == 'Debian' and ansible_facts.distribution_release not in ['buster', 'bullseye']
    fail_msg: >-
      {{ inventory_hostname }} runs {{ ansible_facts.distribution }} {{ ansible_facts.distribution_version }},
      and this playbook needs Debian 12 or later. Nothing was changed. Follow guides/cluster-setup.md instead.
    quiet: true
  when: inventory_hostname in quickmig_names

- name: Read the host's state
  quickmig.cluster.node_facts:

# A role's defaults are not visible in hostvars.
- name: Publish the host's settings
  ansible.builtin.set_fact:
    quickmig_ip: "{{ quickmig_address }}"
    quickmig_ip2: "{{ quickmig_address2 }}"
    quickmig_has_watchdog: "{{ quickmig_watchdog in quickmig_node.idle_watchdogs or quickmig_node.sbd_runs }}"
    quickmig_fencing:
      bmc: "{{ quickmig_bmc }}"
      agent: "{{ quickmig_bmc_agent }}"
      options: "{{ {'ip': quickmig_bmc, 'username': quickmig_bmc_user} | combine(quickmig_bmc_options) }}"
      sbd: "{{ quickmig_sbd_device }}"
      watchdog: "{{ quickmig_watchdog }}"

- name: Tell members from new nodes
  vars:
    quickmig_found: >-
      {{ quickmig_names | map('extract', hostvars) | selectattr('ansible_facts.quickmig_node.configured')
         | map(attribute='inventory_hostname') | list }}
    quickmig_first: "{{ (quickmig_found + quickmig_names) | first }}"
    quickmig_its_state: "{{ hostvars[quickmig_first].ansible_facts.quickmig_node }}"
  ansible.builtin.set_fact:
    quickmig_new: "{{ quickmig_names | reject('in', quickmig_found) | list }}"
    quickmig_leader: "{{ quickmig_first }}"
    quickmig_existing: "{{ quickmig_its_state }}"
    quickmig_needs_arbiter: "{{ quickmig_arbiters | length > 0 and quickmig_its_state.quorum_device == '' }}"

- name: Decide on watchdog fencing
  ansible.builtin.import_tasks: watchdog-choice.yml

- name: Check the host's address
  ansible.builtin.assert:
    that: quickmig_address in ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses
    fail_msg: "{{ quickmig_address }} is not an IP address of {{ inventory_hostname }}. Set quickmig_address."
    quiet: true

- name: Check the nodes
  when: inventory_hostname in quickmig_names
  block:
    - name: Refuse another cluster
      ansible.builtin.assert:
        that:
          - quickmig_node.ours
          - quickmig_node.cluster_name == quickmig_cluster_name
          - quickmig_node.cluster_uuid == quickmig_existing.cluster_uuid
        fail_msg: >-
          {{ inventory_hostname }} belongs to another cluster. Nothing was changed.
          If that cluster is obsolete, run "pcs cluster destroy" on this node.
        quiet: true
      when: quickmig_node.configured

    - name: Compare the members with the inventory
      vars:
        quickmig_lost: "{{ quickmig_existing.members | difference(quickmig_names | difference(quickmig_new)) }}"
      ansible.builtin.assert:
        that: quickmig_lost | length == 0
        fail_msg: >-
          These members are missing from the inventory, or were reinstalled: {{ quickmig_lost | join(', ') }}.
          List them, or run "pcs cluster node remove" first.
        quiet: true

    - name: Check the host name
      ansible.builtin.assert:
        that: inventory_hostname in [quickmig_node.hostname, quickmig_node.hostname.split('.')[0]]
        fail_msg: "{{ inventory_hostname }} has the host name {{ quickmig_node.hostname }}. Use that in the inventory."
        quiet: true

    - name: Check the second link
      ansible.builtin.assert:
        that:
          - (quickmig_address2 == '') == (hostvars[quickmig_leader].quickmig_ip2 == '')
          - quickmig_address2 in [''] + ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses
          - quickmig_address2 != quickmig_address
        fail_msg: Set quickmig_address2 on all nodes or on none, to another IP address of that node.
        quiet: true

    - name: Require fencing
      ansible.builtin.assert:
        that: (quickmig_bmc_password != '' if quickmig_bmc else quickmig_sbd_device != '' or quickmig_uses_watchdog)
        fail_msg: Set quickmig_bmc and quickmig_bmc_password, quickmig_watchdog_fencing, or quickmig_sbd_device.
        quiet: true

    - name: Refuse a BMC that is listed twice
      ansible.builtin.assert:
        that: >-
          quickmig_names | map('extract', hostvars, ['quickmig_fencing', 'options'])
          | select('eq', quickmig_fencing.options) | list | length == 1
        fail_msg: Several nodes have the BMC {{ quickmig_bmc }}, so fencing would reset the wrong one.
        quiet: true
      when: quickmig_bmc != ''

    - name: Check the SBD setting
      ansible.builtin.assert:
        that:
          - quickmig_sbd_device == hostvars[quickmig_leader].quickmig_fencing.sbd
          - not quickmig_existing.has_resources or quickmig_existing.sbd == (quickmig_sbd_device != '')
        fail_msg: >-
          quickmig_sbd_device must be the same on all nodes. This playbook does not add it to
          an existing cluster, or remove it; see guides/sbd.md.
        quiet: true

    - name: Check the watchdog setting
      ansible.builtin.assert:
        that:
          - quickmig_uses_watchdog == hostvars[quickmig_leader].quickmig_uses_watchdog
          - not (quickmig_uses_watchdog and quickmig_sbd_device != '')
        fail_msg: quickmig_watchdog_fencing must be the same on all nodes, and excludes quickmig_sbd_device.
        quiet: true

    - name: Check the requirements of watchdog fencing
      when: quickmig_uses_watchdog
      block:
        - name: Require a majority after any split
          ansible.builtin.assert:
            that: quickmig_names | length is odd or quickmig_arbiters | length > 0
            fail_msg: Watchdog fencing needs an odd number of nodes, or a host in quickmig_quorum.
            quiet: true

        # Without a quorum device, pcs would have to stop the cluster for its tie breaker.
        - name: Check that nodes can be added
          ansible.builtin.assert:
            that: >-
              not quickmig_existing.configured or quickmig_new | length == 0
              or (quickmig_existing.sbd_runs and quickmig_existing.quorum_device != '')
            fail_msg: >-
              Add the nodes before you turn watchdog fencing on. Once it is on, new nodes need
              a quorum device, from an earlier run.
            quiet: true

        - name: Look for the watchdog
          ansible.builtin.stat:
            path: "{{ quickmig_watchdog }}"
            follow: true
          register: quickmig_device

        - name: Require the watchdog
          ansible.builtin.assert:
            that: quickmig_device.stat.ischr | default(false) and quickmig_watchdog != '/dev/null'
            fail_msg: "{{ inventory_hostname }} has no watchdog {{ quickmig_watchdog }}; see guides/sbd.md."
            quiet: true

    - name: Require the bridge
      ansible.builtin.assert:
        that: quickmig_bridge in ansible_facts.interfaces or quickmig_bridge_port in ansible_facts.interfaces
        fail_msg: >-
          {{ inventory_hostname }} has no bridge {{ quickmig_bridge }}.
          Create it, or set quickmig_bridge_port to an unused interface.
        quiet: true
      when: quickmig_bridge != ''

    - name: Check the bridge's port
      when: quickmig_bridge != '' and quickmig_bridge not in ansible_facts.interfaces
      block:
        - name: Look for ifupdown
          ansible.builtin.stat:
            path: /sbin/ifup
          register: quickmig_ifup

        - name: Require ifupdown
          ansible.builtin.assert:
            that: quickmig_ifup.stat.exists
            fail_msg: "{{ inventory_hostname }} has no ifupdown. Create the bridge {{ quickmig_bridge }} yourself."
            quiet: true

        - name: List the interfaces
          ansible.builtin.command: ip -json address
          register: quickmig_links
          changed_when: false

        - name: Refuse a port that is in use
          vars:
            quickmig_all: "{{ quickmig_links.stdout | from_json }}"
            quickmig_port: "{{ quickmig_all | selectattr('ifname', 'eq', quickmig_bridge_port) | first }}"
          ansible.builtin.assert:
            that:
              - quickmig_port.master is undefined
              - quickmig_port.addr_info | rejectattr('scope', 'eq', 'link') | list | length == 0
              - quickmig_bridge_port not in quickmig_all | map(attribute='link', default='')
            fail_msg: "{{ quickmig_bridge_port }} is in use, and bridging it could disconnect the host. Create the bridge yourself."
            quiet: true
