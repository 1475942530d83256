# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: Require a healthy cluster
  vars:
    quickmig_findings: "{{ (quickmig_doctor.stdout | from_json).findings }}"
    quickmig_problems: >-
      {{ quickmig_findings | selectattr('severity', 'eq', 'error') | list
         + quickmig_findings | selectattr('severity', 'eq', 'warning')
           | rejectattr('check', 'in', quickmig_ignored_warnings + quickmig_expected_warnings | default([])) | list }}
  block:
    # A node that has just started needs a moment to publish its state.
    - name: Run quickmig doctor
      ansible.builtin.command: quickmig doctor --all --json
      register: quickmig_doctor
      changed_when: false
      failed_when: false
      until: quickmig_doctor.rc in [0, 5, 6] and quickmig_problems | length == 0
      ignore_errors: true  # the next tasks report them briefly
      no_log: true
      retries: 3
      delay: 5

    - name: Require its report
      ansible.builtin.fail:
        msg: "quickmig doctor failed: {{ quickmig_doctor.stderr or quickmig_doctor.stdout or quickmig_doctor.msg }}"
      when: quickmig_doctor.rc not in [0, 5, 6]

    - name: Stop at its warnings and errors
      ansible.builtin.fail:
        msg: "{{ item.severity }} {{ item.check }}: {{ item.subject }}: {{ item.text }}; fix: {{ item.fix }}"
      loop: "{{ quickmig_problems }}"
      loop_control:
        label: "{{ item.check }}"
