#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Commits rows to the guest's database and prints each acknowledged row.

usage: ledger-client.py CONNINFO

Runs until it is killed, and reconnects after errors.  No id is used twice, so
a retry cannot hide a lost commit.
"""
import contextlib
import itertools
import os
import sys
import time

import psycopg2

COMMIT_INTERVAL = 0.1  # seconds
RETRY_INTERVAL = 1


def commit_rows(connection, ids):
    connection.autocommit = True
    cursor = connection.cursor()
    for row_id in ids:
        row = row_id, os.urandom(100).hex()
        cursor.execute("INSERT INTO ledger VALUES (%s, %s)", row)
        os.write(sys.stdout.fileno(), ("%d|%s\n" % row).encode())
        time.sleep(COMMIT_INTERVAL)


def main(conninfo):
    ids = itertools.count(1)
    while True:
        try:
            with contextlib.closing(psycopg2.connect(conninfo)) as connection:
                commit_rows(connection, ids)
        except psycopg2.Error as error:
            print(time.strftime("%T"), *str(error).split(), file=sys.stderr)
            time.sleep(RETRY_INTERVAL)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
