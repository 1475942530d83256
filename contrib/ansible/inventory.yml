# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
quickmig_nodes:
  hosts:  # by their host names; quickmig_address2 adds a second Corosync link
    n1: {ansible_host: 192.0.2.1, quickmig_bmc: 192.0.2.101}
    n2: {ansible_host: 192.0.2.2, quickmig_bmc: 192.0.2.102}
    n3: {ansible_host: 192.0.2.3, quickmig_bmc: 192.0.2.103}
  vars:
    ansible_user: root
    quickmig_cluster_name: vms
    quickmig_package_dir: "{{ inventory_dir }}/packages"  # with quickmig_*.deb

    quickmig_bmc_user: admin
    quickmig_bmc_password: "{{ lookup('file', inventory_dir ~ '/bmc-password') }}"
    # quickmig_watchdog_fencing: true  # by default only with three votes, two links and hardware watchdogs
    # quickmig_sbd_device: /dev/disk/by-id/SBD-LUN

    quickmig_nfs: 192.0.2.10:/export/vms

    # quickmig_transport: direct  # instead of through the storage
    # quickmig_memory_key: "{{ lookup('file', inventory_dir ~ '/memory-key') }}"  # encrypts saved memory

    # quickmig_notify: mailto:admin@example.com  # or a webhook, or a list
    # quickmig_backup: /srv/backup --keep-daily 7 --rehearse

    quickmig_bridge: br0
    # quickmig_bridge_port: eno2  # creates the bridge on this unused interface
