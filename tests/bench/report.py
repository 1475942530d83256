# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""What the samples say: medians, ratios and tables.

Everything here is computed from samples of one run; nothing is known before.
"""
import statistics

MOVE_KEYS = ("pause_ms", "ping_gap_ms", "tick_gap_ms", "total_ms", "bytes",
             "image_bytes")
# What quickmig is compared with, by the best of these peers in each figure.
COMPARED = ("pause_ms", "ping_gap_ms", "total_ms", "bytes")


def median_of(samples, key):
    values = [s[key] for s in samples if s.get(key) is not None]
    return round(statistics.median(values), 1) if values else None


def medians(samples, keys):
    found = {key: median_of(samples, key) for key in keys}
    return {key: value for key, value in found.items() if value is not None}


def with_worst(rounds, keys):
    found = medians(rounds, keys)
    return {**found, "worst": {key: max(r[key] for r in rounds if key in r)
                               for key in found}}


def summarize_moves(samples):
    return {case: {peer: with_worst(rounds, MOVE_KEYS)
                   for peer, rounds in peers.items()}
            for case, peers in samples.items()}


def summarize_failover(samples):
    keys = ("detect_ms", "fence_ms", "start_ms", "boot_ms", "total_ms")
    return {peer: medians(rounds, keys) for peer, rounds in samples.items()}


def ratio(a, b):
    return round(a / b, 3) if a is not None and b else None


def get(tree, *path):
    for key in path:
        if not isinstance(tree, dict) or key not in tree:
            return None
        tree = tree[key]
    return tree


def ratios(result):
    """(name, ratio) for each part that compares with something else."""
    found = [
        ("monitor's CPU time, to VirtualDomain's",
         ratio(get(result, "monitor", "quickmig", "cpu_ms"),
               get(result, "monitor", "virtualdomain", "cpu_ms")))]
    for part, name in (("gate", "gate"), ("guest", "a guest's disk")):
        for case, ways in (result.get(part) or {}).items():
            found += [(f"{name} {case} {way}, to QEMU's driver",
                       get(ways, way, "ratio")) for way in ("read", "write")]
    found += [(f"{way}, to raw SCSI", get(result, "stream", f"{way}_ratio"))
              for way in ("save", "load")]
    found += [(f"{one['group']}: built-in initiator, to libiscsi", one["ratio"])
              for one in result.get("initiators") or []]
    return [(name, value) for name, value in found if value is not None]


# --- tables -----------------------------------------------------------------

def table(rows):
    widths = [max(len(str(row[i])) for row in rows)
              for i in range(len(rows[0]))]
    return "\n".join("  ".join(
        str(cell).ljust(width) if i == 0 else str(cell).rjust(width)
        for i, (cell, width) in enumerate(zip(row, widths))).rstrip()
        for row in rows)


def both(figures, key):
    if key not in figures:
        return "-"
    return f"{figures[key]:.0f} ({figures['worst'][key]:.0f})"


def to_best(peers, peer, key):
    """quickmig's median, divided by VirtualDomain's best."""
    others = [figures[key] for name, figures in peers.items()
              if name.startswith("virtualdomain") and key in figures]
    if peer.startswith("virtualdomain") or not (others and key in peers[peer]):
        return "-"
    return ratio(peers[peer][key], min(others))


def move_table(moves):
    rows = [("median (worst)", "downtime ms", "silence ms", "total ms", "MB",
             "downtime ÷ peer", "silence ÷ peer", "total ÷ peer",
             "bytes ÷ peer")]
    for case, peers in moves.items():
        rows += [(f"{case} {peer}", both(m, "pause_ms"),
                  both(m, "ping_gap_ms"), both(m, "total_ms"),
                  round(m["bytes"] / 1e6) if "bytes" in m else "-",
                  *(to_best(peers, peer, key) for key in COMPARED))
                 for peer, m in peers.items()]
    return table(rows)


def failover_table(failover):
    keys = ("detect_ms", "fence_ms", "start_ms", "boot_ms", "total_ms")
    return table([("failover", *keys)] + [
        (peer, *(values.get(key, "-") for key in keys))
        for peer, values in failover.items()])


def text(result):
    parts = []
    if result.get("move"):
        parts.append(move_table(result["move"]))
    if result.get("failover"):
        parts.append(failover_table(result["failover"]))
    found = ratios(result)
    if found:
        parts.append(table([("", "ratio"), *found]))
    return "\n\n".join(parts)
