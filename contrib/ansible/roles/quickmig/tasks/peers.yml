# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
- name: List the cluster in /etc/hosts
  ansible.builtin.blockinfile:
    path: /etc/hosts
    marker: "# {mark} quickmig"
    block: |
      {% for host in quickmig_names + quickmig_arbiters %}
      {{ hostvars[host].quickmig_ip }} {{ host }}
      {% endfor %}

- name: Create root's SSH key for direct migration
  ansible.builtin.user:
    name: root
    generate_ssh_key: true
    ssh_key_type: ed25519
    ssh_key_file: .ssh/quickmig
    ssh_key_comment: quickmig@{{ inventory_hostname }}
  register: quickmig_root

- name: Read the SSH host key
  ansible.builtin.slurp:
    src: /etc/ssh/ssh_host_ed25519_key.pub
  register: quickmig_host_key

- name: Let the nodes log in to each other
  ansible.builtin.blockinfile:
    path: "{{ item.path }}"
    marker: "# {mark} quickmig"
    block: "{{ item.block }}"
    create: true
    mode: "{{ item.mode }}"
  loop:
    - path: /root/.ssh/authorized_keys
      mode: "0600"
      block: |
        {% for host in quickmig_names %}
        {{ hostvars[host].quickmig_root.ssh_public_key }}
        {% endfor %}
    - path: /etc/ssh/ssh_known_hosts
      mode: "0644"
      block: |
        {% for host in quickmig_names %}
        {{ host }} {{ hostvars[host].quickmig_host_key.content | b64decode | trim }}
        {% endfor %}
    - path: /etc/ssh/ssh_config.d/quickmig.conf
      mode: "0644"
      block: |
        Match localuser root host {{ quickmig_names | join(',') }}
            IdentityFile /root/.ssh/quickmig
  loop_control:
    label: "{{ item.path }}"
