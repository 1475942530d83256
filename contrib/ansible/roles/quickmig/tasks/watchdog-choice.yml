# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# A node without quorum is reset, so by default no single failure may cost the quorum.
# Once Pacemaker relies on the watchdogs, every later run must keep them.
- name: Choose watchdog fencing where it is safe
  vars:
    quickmig_hosts: "{{ quickmig_names | map('extract', hostvars) | list }}"
    quickmig_is_safe: >-
      {{ (quickmig_names | length is odd or quickmig_arbiters | length > 0)
         and quickmig_hosts | map(attribute='quickmig_ip2') is all
         and quickmig_hosts | map(attribute='quickmig_has_watchdog') is all
         and quickmig_hosts | map(attribute='quickmig_fencing.sbd') is not any
         and not (quickmig_existing.configured and quickmig_new | length > 0) }}
    quickmig_is_on: "{{ quickmig_existing.watchdog_wait is match('-?0*[1-9]') }}"
  ansible.builtin.set_fact:
    quickmig_uses_watchdog: >-
      {{ quickmig_is_on or quickmig_is_safe if quickmig_watchdog_fencing == 'auto' else quickmig_watchdog_fencing | bool }}
