# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
---
namespace: quickmig
name: cluster
version: 1.0.0
readme: README.md
authors: [the quickmig authors]
description: Sets up and updates a Pacemaker cluster for highly available VMs
license: [LGPL-2.1-or-later]
tags: [infrastructure, linux]
