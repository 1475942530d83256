#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
# all: it boots two emulated hosts
#
# The tour (tour.sh): backups, snapshots and restores.

# shellcheck source=tests/host/tour.sh
. "${QM_SRC:?the source directory}/tests/host/tour.sh" || exit 1
isolate "$@"

BACKUP=$MOUNT/backup

backups() {
    mark n1 1
    qm n2 backup web "$BACKUP"
    answers '.backups[0].level == "full"'
    mark n1 2
    works n1 sh -ec "mkdir /etc/systemd/system/quickmig-backup.service.d
        printf '[Service]\nEnvironment=DIRECTORY=$BACKUP\n' \
            >/etc/systemd/system/quickmig-backup.service.d/override.conf
        systemctl daemon-reload; systemctl start quickmig-backup.service"
    qm n2 restore web "$BACKUP" --list --verify
    answers '[.backups[] | .level, .state] == ["full", "ok", "incremental", "ok"]'
    works n1 find /var/tmp /var/lib/libvirt/qemu -name 'quickmig-*' -o -name 'backup.*'
    [[ -z $OUT ]] || fail "left behind: $OUT"
    runs_on n1
}

# After the migration, libvirt's profile denies writes to both images below the top one.
snapshots() {
    qm n2 snapshot create web one
    mark n1 3
    qm n1 snapshot create web two
    qm n1 move web n2
    mark n2 4
    qm n2 snapshot create web three
    qm n1 snapshot delete web one
    qm n2 snapshot delete web three
    qm n2 snapshot list web
    answers '[.snapshots[] | .name, .deleting] == ["two", false]'
    has_mark n2 4
    runs_on n2
}

# A new chain removes the old one's bitmaps from the base image.
new_chain() {
    qm n2 backup web "$MOUNT/other"
    works n2 qemu-img info -U "$MOUNT/web.qcow2"
    [[ $OUT != *virtnbdbackup* ]] || fail "old bitmaps: $OUT"
}

# Under web's profile, a process reaches none of the files of another VM's backup.
isolation() {
    local path profile other=00000000-0000-4000-8000-000000000000
    profile=libvirt-$(on n2 virsh -q domuuid web)
    works n2 aa-exec -p "$profile" dd "if=$(image_of n2 vda)" of=/dev/null count=1 status=none
    for path in "/var/tmp/quickmig-backup.libvirt-$other.abcdef/backup.not-for-web" \
        "$MOUNT/not-for-web" /var/lib/libvirt/qemu/domain-99-other/not-for-web; do
        works n2 install -D -m 666 /dev/null "$path"
        is_false on n2 aa-exec -p "$profile" cat "$path" || fail "web can read $path"
    done
    STOCK_DENIALS+='|not-for-web"'
}

restores() {
    local boots
    boots=$(count_boots n2)
    qm n2 poweroff web
    answers '.state == "OFF"'
    qm n2 snapshot revert web two --yes
    has_mark n2 3
    qm n2 backup web "$MOUNT/other" --keep 1
    answers '.backups[0] | .level == "full" and (.deleted | length) == 1'
    qm n1 restore web "$BACKUP" --delete-old
    qm n1 start web
    HERE=$(jq -r .node <<<"$OUT")
    boots_on "$HERE"
    has_mark "$HERE" 2
    [[ $(count_boots "$HERE") == $((boots + 1)) ]] || fail "UEFI variables were lost"
}

rehearsal() {
    qm n2 restore web "$BACKUP" --rehearse
    answers '.result != "failed"'
    works n2 find /var/tmp /var/lib/libvirt/swtpm -name 'quickmig-*' -o -name '716d2d73-*'
    [[ -z $OUT ]] || fail "left behind: $OUT"
    qm n1 schedule set "$BACKUP" --days sun
    qm n2 schedule show
    answers '.schedule.days == "sun"'
    qm n2 schedule remove
    answers '.changed'
}

tour backups rehearsal snapshots new_chain isolation restores
