# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# guides/ansible.md describes these variables.
quickmig_cluster_name: vms
quickmig_address: "{{ ansible_host | default(inventory_hostname) }}"
quickmig_address2: ""
quickmig_package_dir: ""
quickmig_cockpit: true

quickmig_bmc: ""
quickmig_bmc_user: admin
quickmig_bmc_password: ""
quickmig_bmc_agent: fence_ipmilan
quickmig_bmc_options: "{{ {'lanplus': 1} if quickmig_bmc_agent == 'fence_ipmilan' else {} }}"
quickmig_sbd_device: ""
quickmig_watchdog_fencing: auto
quickmig_watchdog: /dev/watchdog

quickmig_nfs: ""
quickmig_nfs_options: hard,_netdev
quickmig_directory: /srv/quickmig
quickmig_ceph: ""
quickmig_ceph_key: ""
quickmig_pool: vms

quickmig_transport: vault
quickmig_memory_key: ""

quickmig_bridge: ""
quickmig_bridge_port: ""

quickmig_notify: []
quickmig_heartbeat: []
quickmig_backup: ""

quickmig_ignored_warnings: []
quickmig_reboot_timeout: 900
quickmig_always_reboot: false
