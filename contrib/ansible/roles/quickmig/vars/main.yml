# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
quickmig_node: "{{ ansible_facts.quickmig_node }}"
quickmig_names: "{{ groups.quickmig_nodes }}"
quickmig_arbiters: "{{ groups.quickmig_quorum | default([]) }}"
quickmig_peer: "{{ quickmig_names | reject('eq', inventory_hostname) | first }}"
quickmig_receivers: "{{ [quickmig_notify, quickmig_heartbeat] | flatten | select | list }}"
quickmig_state_dir: /var/lib/quickmig-ansible
quickmig_memory_secret: "{{ 'quickmig memory' | to_uuid }}"
# sbd does not start if sync_timeout exceeds the watchdog's timeout.
quickmig_quorum_timeouts: timeout=3000 sync_timeout=5000
quickmig_uses_directory: "{{ quickmig_nfs != '' or quickmig_ceph == '' }}"

# quickmig comes before cockpit-quickmig, which depends on it.
quickmig_package_files: >-
  {{ query('fileglob', quickmig_package_dir ~ '/quickmig_*.deb')
     + (query('fileglob', quickmig_package_dir ~ '/cockpit-quickmig_*.deb') if quickmig_cockpit | bool else [])
     if quickmig_package_dir else [] }}

quickmig_is_controller: >-
  {{ quickmig_node.boot_id == lookup('file', '/proc/sys/kernel/random/boot_id', errors='ignore') }}
quickmig_fencing_digest: >-
  {{ (quickmig_fencing | to_json(sort_keys=true) ~ ('watchdog' if quickmig_uses_watchdog else '')) | hash('sha256') }}
quickmig_package_names: "{{ quickmig_package_files | map('basename') | map('split', '_') | map('first') | list }}"

# Since Debian 13, each fence agent has its own package, which also has its aliases.
quickmig_agent_packages: >-
  {{ (quickmig_names | map('extract', hostvars, ['quickmig_fencing', 'agent']) | list + ['fence_sbd'])
     | map('regex_replace', '^fence_', '')
     | map('regex_replace', '^(idrac|ilo[345]|imm|ipmilanplus)$', 'ipmilan')
     | map('regex_replace', '^ilo[345]_ssh$', 'ilo_ssh')
     | map('regex_replace', '^ilo$', 'ilo2')
     | map('replace', 'tripplite_snmp', 'apc_snmp')
     | map('replace', 'epsr2', 'eps')
     | map('replace', 'lindypdu', 'lindy_pdu')
     | map('replace', '_', '-') | map('regex_replace', '^', 'fence-agents-') | unique | list }}
