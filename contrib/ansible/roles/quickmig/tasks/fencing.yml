# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# Devices name their nodes, and are created only once those are online.  Otherwise
# Pacemaker could fence a node that has not joined yet, along with its VMs.
- name: Configure the fence devices
  vars:
    quickmig_with_bmc: >-
      {{ quickmig_names | map('extract', hostvars) | selectattr('quickmig_fencing.bmc')
         | map(attribute='inventory_hostname') | list }}
    # Two nodes that lose contact must not fence each other at the same moment.
    quickmig_delay: pcmk_delay_max={{ 10 if quickmig_names | length == 2 and not quickmig_arbiters else 0 }}s
    # A silent BMC must not hold up the watchdog's level.
    quickmig_one_attempt: >-
      {{ {'disable_timeout': 'false', 'power_timeout': 15, 'pcmk_reboot_retries': 1} if quickmig_uses_watchdog else {} }}
    quickmig_second_level: "{{ 'watchdog' if quickmig_uses_watchdog else 'sbd' if quickmig_sbd_device else '' }}"
  block:
    - name: Configure the BMCs
      vars:
        quickmig_id: bmc-{{ item }}
        quickmig_wanted: >-
          {{ (quickmig_one_attempt | combine(hostvars[item].quickmig_fencing.options)).items() | map('join', '=') | list
             + ['pcmk_host_list=' ~ item, 'password_script=' ~ quickmig_state_dir ~ '/' ~ quickmig_id, quickmig_delay] }}
      ansible.builtin.command:
        argv: >-
          {{ ['pcs', 'stonith']
             + (['update', quickmig_id] if quickmig_id in quickmig_node.fence_devices
                else ['create', quickmig_id, hostvars[item].quickmig_fencing.agent])
             + quickmig_wanted }}
      loop: "{{ quickmig_with_bmc }}"
      when: quickmig_wanted is not subset(quickmig_node.fence_devices[quickmig_id] | default([]))
      changed_when: true

    - name: Configure the SBD fence device
      vars:
        quickmig_wanted:
          - devices={{ quickmig_sbd_device }}
          - pcmk_host_list={{ quickmig_names | sort | join(',') }}
          - "{{ quickmig_delay }}"
      ansible.builtin.command:
        argv: >-
          {{ ['pcs', 'stonith']
             + (['update', 'sbd'] if 'sbd' in quickmig_node.fence_devices else ['create', 'sbd', 'fence_sbd'])
             + quickmig_wanted }}
      when: quickmig_sbd_device != '' and quickmig_wanted is not subset(quickmig_node.fence_devices.sbd | default([]))
      changed_when: true

    - name: Configure the watchdog's fence device
      ansible.builtin.command: pcs stonith create watchdog fence_watchdog
      when: quickmig_uses_watchdog and quickmig_with_bmc | length > 0 and 'watchdog' not in quickmig_node.fence_devices
      changed_when: true

    - name: Try the BMC first, then SBD
      ansible.builtin.command: pcs stonith level add {{ item.1 }} {{ item.0 }} {{ 'bmc-' ~ item.0 if item.1 == 1 else quickmig_second_level }}
      loop: "{{ quickmig_with_bmc | product([1, 2]) | list if quickmig_second_level else [] }}"
      when: ('fl-' ~ item | join('-')) not in quickmig_node.fence_levels
      changed_when: true
