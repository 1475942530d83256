# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Runs trials in workers, each with one CPU and namespaces of its own."""
import concurrent.futures
import gc
import os
import pickle
import queue
import subprocess
import sys

from .kernel import libc, mount_tmpfs
from .trial import Trial

ISOLATE = ("unshare --user --map-root-user --mount --pid --net --ipc --fork "
           "--kill-child --mount-proc").split()
HIDDEN = ("/sys /etc/libvirt /etc/corosync /etc/iscsi /etc/quickmig "
          "/var/lib/libvirt /var/lib/pacemaker").split()
MS_BIND = 4096


def obstacle():
    """Why this machine cannot run the simulator, or None."""
    if [int(n) for n in os.uname().release.split(".")[:2]] < [5, 16]:
        return "it needs Linux 5.16"
    done = subprocess.run([*ISOLATE, "true"], capture_output=True, text=True)
    return done.returncode and f"it needs user namespaces: {done.stderr}"


def work(cpu):
    os.sched_setaffinity(0, [cpu])
    # A thread that is woken does not preempt the one that woke it.
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    os.umask(0o022)
    for path in filter(os.path.isdir, HIDDEN):
        mount_tmpfs(path)
    libc.mount(b"/dev/null", b"/dev/log", None, MS_BIND, None)  # if it exists
    gc.freeze()
    while sys.stdin.buffer.peek(1):
        result = Trial(*pickle.load(sys.stdin.buffer)).run()
        pickle.dump(result, sys.stdout.buffer)
        sys.stdout.flush()
        gc.collect()                    # closes the trial's connections


class Pool:
    def __init__(self, size):
        cpus = sorted(os.sched_getaffinity(0))
        self.workers = [subprocess.Popen(
            [*ISOLATE, sys.executable, "-B", "-m", __name__,
             str(cpus[(os.getpid() + i) % len(cpus)])],
            env={**os.environ, "PYTHONPATH": sys.path[0]},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            for i in range(size)]
        self.free = queue.SimpleQueue()
        for worker in self.workers:
            self.free.put(worker)
        self.threads = concurrent.futures.ThreadPoolExecutor(size)

    def run(self, arguments):
        worker = self.free.get()
        try:
            pickle.dump(arguments, worker.stdin)
            worker.stdin.flush()
            return pickle.load(worker.stdout)
        finally:
            self.free.put(worker)

    def map(self, trials):
        """Yields the arguments of each Trial with its result."""
        return zip(trials, self.threads.map(self.run, trials))

    def close(self):
        self.threads.shutdown(cancel_futures=True)
        for worker in self.workers:
            worker.communicate()


if __name__ == "__main__":
    work(int(sys.argv[1]))
