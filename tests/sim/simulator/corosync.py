# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Membership, quorum and process groups."""
import collections
import errno
import itertools
import select
import types

from .kernel import CallError, is_ready


class Corosync:
    def __init__(self, world):
        self.world = world
        self.clients = {}
        self.numbers = itertools.count()

    def members(self):
        return [node.id for node in self.world.nodes.values() if node.up]

    def votes_needed(self):
        count = len(self.world.nodes)
        return 1 if count == 2 else count // 2 + 1      # two_node

    def quorate(self):
        return len(self.members()) >= self.votes_needed()

    def in_group(self, group):
        return [c for c in self.clients.values() if group and c.group == group]

    def broadcast(self, sender, *message):
        for client in self.in_group(sender.group):
            client.queue.append((sender.call.node.id, sender.pid, *message))
            if len(client.queue) == 1:
                self.world.kernel.start(self.deliver(client))

    def deliver(self, client):
        """Corosync keeps the messages for a client that is busy."""
        while client.queue:
            try:
                client.call.send(*client.queue[0])
                client.queue.popleft()
            except BlockingIOError:
                yield lambda: is_ready(client.call.connection, select.POLLOUT)

    def on_cmap(self, call):
        pairs = ["runtime.votequorum.this_node_id", call.node.id]
        for i, node in enumerate(self.world.nodes.values()):
            pairs += [f"nodelist.node.{i}.nodeid", node.id,
                      f"nodelist.node.{i}.name", node.name]
        return pairs

    def on_quorum(self, call):
        pass

    def on_members(self, call):
        return [int(self.quorate()), *self.members()]

    def on_cpg(self, call):
        def leave():
            yield call.abandoned
            self.broadcast(self.clients.pop(number))
        number = str(next(self.numbers))
        self.clients[number] = types.SimpleNamespace(
            call=call, group=None, queue=collections.deque())
        self.world.kernel.start(leave())
        return [number, call.node.id]

    def on_join(self, call, number, group, pid):
        if any(c.call.node is call.node and c.pid == pid
               and not c.call.abandoned() for c in self.in_group(group)):
            raise CallError(errno.EEXIST, "it has joined already")
        if number in self.clients:
            self.clients[number].group, self.clients[number].pid = group, pid

    def on_group(self, call, group):
        if group == "attrd":
            return self.members()
        return [client.call.node.id for client in self.in_group(group)]

    def on_send(self, call, number, message):
        if number in self.clients:
            self.broadcast(self.clients[number], message)
