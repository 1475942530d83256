# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
# check.yml found no cluster on these nodes, except the packages' empty one.
- name: Remove Debian's default one-node cluster
  ansible.builtin.command:
    cmd: pcs cluster destroy --force
    removes: /etc/corosync/corosync.conf
  when: inventory_hostname in quickmig_new

- name: Start pcsd
  ansible.builtin.systemd:
    name: pcsd
    enabled: true
    state: started

# With tokens, the user hacluster needs no password.
- name: Create a token for this host's pcsd
  ansible.builtin.shell:
    cmd: umask 077 && head -c 32 /dev/urandom >token.new && pcs pcsd accept_token token.new && mv token.new token
    chdir: "{{ quickmig_state_dir }}"
    creates: token

- name: Read the token
  ansible.builtin.slurp:
    src: "{{ quickmig_state_dir }}/token"
  register: quickmig_token
  no_log: true

- name: Give the tokens to pcs
  ansible.builtin.shell:
    cmd: set -o pipefail; base64 -d | pcs host auth {{ item | quote }} addr={{ quickmig_host | quote }} --token /dev/stdin
    stdin: "{{ hostvars[item].quickmig_token.content }}"
    executable: /bin/bash
  vars:
    quickmig_host: "{{ hostvars[item].quickmig_ip | regex_replace('^(.*:.*)$', '[\\1]') }}"
  loop: "{{ quickmig_new + quickmig_arbiters }}"
  when: inventory_hostname == quickmig_leader
  changed_when: true
  no_log: true
