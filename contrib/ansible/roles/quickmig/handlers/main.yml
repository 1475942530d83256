# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Reload systemd
  ansible.builtin.systemd:
    daemon_reload: true
