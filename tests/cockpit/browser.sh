# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Cockpit and a browser on a node of the lab, sourced after lib.sh.  "page STEP"
# runs a step of page.mjs, and sets SAID.
PORT=9090
PAGE_NODE=n1

for program in node npm chromium cockpit-bridge; do
    command -v $program >/dev/null || {
        echo "SKIP: $program is missing"
        exit 77
    }
done

# Installed as "make install-cockpit" does it; the node's own /usr stays as it is.
page_built() {
    "$QM_SRC/src/cockpit/build-page" "$QM_BUILD/cockpit" --tools ||
        die "the page cannot be built"
    make -C "$QM_BUILD" --no-print-directory install-cockpit \
        DESTDIR="$QM_LAB_DIR/page" || die "make install-cockpit"
}

# Without a login; such a session ends when nobody has had the page open for a while.
# It leaves sockets in /tmp, whatever TMPDIR says: so it has a /tmp of its own, with
# nothing in it but the lab.
page_up() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" env XDG_DATA_DIRS="$QM_LAB_DIR/page/usr/share:/usr/share" \
        unshare --mount sh -ec '
        cd "$1"
        mount -t tmpfs -o mode=1777 tmpfs /tmp
        mkdir -p "$1"
        mount --no-canonicalize --bind . "$1"
        cd /
        /usr/lib/cockpit/cockpit-ws --no-tls --address 127.0.0.1 --port "$2" \
            --local-session=/usr/bin/cockpit-bridge >/var/log/cockpit-ws.log 2>&1 &
        echo $! >/run/cockpit-ws.pid' sh "$QM_LAB_DIR" "$PORT" || die "no Cockpit on $1"
    lab_wait_until 20 on "$1" bash -c ": </dev/tcp/127.0.0.1/$PORT" 2>/dev/null ||
        die "no Cockpit on $1"
}

page_down() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'kill "$(cat /run/cockpit-ws.pid)"; rm /run/cockpit-ws.pid'
}

page() { # STEP [ARGUMENT...]
    page_up "$PAGE_NODE"
    SAID=$(on "$PAGE_NODE" env PAGE_URL="http://127.0.0.1:$PORT/cockpit/@localhost/quickmig/index.html" \
        PAGE_MODULES="$QM_BUILD/cockpit" PAGE_PATIENCE="$LAB_PATIENCE" \
        PAGE_PICTURES="${QM_PICTURES:+$(realpath "$QM_PICTURES")}" \
        node "$QM_SRC/tests/cockpit/page.mjs" "$@") || die "page $*"
    page_down "$PAGE_NODE"
    say "the page says: $SAID"
}

says() { # TEXT
    [[ $SAID == *"$1"* ]] || die "it does not say \"$1\""
}
