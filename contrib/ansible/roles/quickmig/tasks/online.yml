# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Wait until all nodes are online
  quickmig.cluster.node_facts:
  register: quickmig_polled
  until: quickmig_names | difference(quickmig_polled.ansible_facts.quickmig_node.online | default([])) | length == 0
  retries: 60
  delay: 5
