#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
#
# Where Pacemaker puts 30 VMs, on paper: with the constraints that "quickmig
# protect" makes, and what quickmigd tells.  So that the checks can fail, the
# same with plain ratings, which send all VMs to the best node.

# shellcheck source-path=SCRIPTDIR source=cli-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/cli-functions.sh" || exit 1
requires cibadmin crm_simulate crm_mon
requires_built tests/functional/spread-tool
begin "$@"

VMS=30

# --- a cluster on paper

pair() { # SET NAME VALUE
    printf '<nvpair id="%s-%s" name="%s" value="%s"/>' "$1" "$2" "$2" "$3"
}

# One VM of 1 vCPU and 1 GiB.
vm() { # ID STICKINESS PRIORITY
    echo "<primitive id=\"$1\" class=\"ocf\" provider=\"quickmig\"
        type=\"VirtualMachine\"><meta_attributes id=\"$1-m\">"
    pair "$1-m" allow-migrate true
    pair "$1-m" resource-stickiness "$2"
    pair "$1-m" priority "$3"
    echo "</meta_attributes><utilization id=\"$1-u\">"
    pair "$1-u" cpu 1
    pair "$1-u" memory 1024
    echo "</utilization></primitive>"
}

# As "quickmig protect" makes it.
location() { # ID
    echo "<rsc_location id=\"quickmig-$1-never\" rsc=\"$1\">
        <rule id=\"quickmig-$1-eligible\" score=\"-INFINITY\"><expression
        id=\"quickmig-$1-eligible-is\" attribute=\"quickmig-eligible-$1\"
        operation=\"eq\" value=\"no\"/></rule></rsc_location>
        <rsc_location id=\"quickmig-$1\" rsc=\"$1\">
        <rule id=\"quickmig-$1-rating\" score-attribute=\"quickmig-rating-$1\">
        <expression id=\"quickmig-$1-rating-is\" operation=\"defined\"
        attribute=\"quickmig-rating-$1\"/></rule></rsc_location>"
}

# STICKINESS STRATEGY GIB_OF_EACH_NODE...: three nodes, up; nothing runs.
cluster() {
    local i n=0 stickiness=$1 strategy=$2
    shift 2
    {
        cibadmin --empty | sed '/<crm_config/,$d'
        echo '<crm_config><cluster_property_set id="o">'
        pair o stonith-enabled false
        pair o placement-strategy "$strategy"
        echo '</cluster_property_set></crm_config><nodes>'
        for i; do
            n=$((n + 1))
            echo "<node id=\"$n\" uname=\"n$n\"><utilization id=\"n$n-u\">"
            pair "n$n-u" cpu "$i"
            pair "n$n-u" memory $((i * 1024))
            echo '</utilization></node>'
        done
        echo '</nodes><resources>'
        for ((i = 1; i <= VMS; i++)); do
            vm "v$i" "$stickiness" $((i <= ${IMPORTANT:-0}))
        done
        echo "</resources><constraints>${CONSTRAINTS:-}"
        for ((i = 1; i <= VMS; i++)); do
            location "v$i"
        done
        echo '</constraints></configuration><status/></cib>'
    } >down.cib
    crm_simulate -x down.cib --quorum=1 -u n1 -u n2 -u n3 -O cib >simulated \
        2>&1 || fail "no cluster on paper: $(<simulated)"
}

# What the daemon of a node tells.
tell() { # NODE [RATING]
    CIB_file=$PWD/cib crm_mon --one-shot --output-as=xml --inactive >monitor
    "$QM_BUILD/tests/functional/spread-tool" cib monitor "$@" >new ||
        fail "spread-tool $*"
    mv new cib
}

survey() { # NODE...: one after the other
    local node
    for node; do tell "$node"; done
}

# What Pacemaker makes of it; SPREAD is "VMs on n1, n2, n3, nowhere".
settle() { # WHAT [OPTION...]
    crm_simulate -x cib -S -O after "${@:2}" >simulated 2>&1 ||
        fail "$1: $(<simulated)"
    mv after cib
    sed '1,/^Revised Cluster Status/d' simulated |
        grep ':VirtualMachine)' >revised
    SPREAD="$(grep -c 'Started n1' revised) $(grep -c 'Started n2' revised)"
    SPREAD+=" $(grep -c 'Started n3' revised) $(grep -c Stopped revised)"
    MOVED=$(grep -c 'migrate_to on' simulated)
    echo "$1: $SPREAD, $MOVED moved"
}

expect_spread() { # WHAT "N1 N2 N3 NOWHERE" MOVED [OPTION...]
    settle "$1" "${@:4}"
    # shellcheck disable=SC2053 # a pattern
    [[ $SPREAD == $2 ]] || fail "$1: on n1, n2, n3 and nowhere are $SPREAD
VMs, not $2"
    [[ $MOVED -eq $3 ]] || fail "$1: $MOVED VMs were moved"
}

step "the whole cluster starts"
cluster 200 default 64 64 64
expect_spread "nobody has told anything" "10 10 10 0" 0
cluster 200 default 64 64 64
survey n1
expect_spread "one node was quicker" "@(9|1[01]) @(9|1[01]) @(9|1[01]) 0" 0
cluster 200 default 64 64 64
survey n1 n2 n3
expect_spread "all have told" "10 10 10 0" 0

step "a node dies, another one, and they come back"
survey n1 n2 n3
cp cib running
expect_spread "n1 dies" "0 15 15 0" 0 -d n1
cp cib one-dead
expect_spread "n2 dies before anybody has told anew" "0 0 30 0" 0 -d n2
cp one-dead cib
survey n2 n3
expect_spread "n1 comes back" "0 15 15 0" 0 -u n1
survey n1
expect_spread "it has told" "0 15 15 0" 0
expect_spread "n2 dies before the others have told anew" "1[45] 0 1[56] 0" 0 -d n2

step "unequal nodes"
for strategy in default balanced; do
    cluster 200 $strategy 32 32 64
    survey n1 n2 n3
    expect_spread "$strategy: start" "8 7 15 0" 0
    survey n1 n2 n3
    cp cib unequal
    expect_spread "$strategy: the large one dies" "15 15 0 0" 0 -d n3
    cp unequal cib
    expect_spread "$strategy: a small one dies" "0 @(9|10) @(20|21) 0" 0 -d n1
done
cluster 200 minimal 32 32 64
survey n1 n2 n3
settle "minimal"
[[ " $SPREAD " == *" 30 "* ]] || fail "minimal: $SPREAD"

step "constraints"
CONSTRAINTS=$(for ((i = 1; i <= 20; i++)); do
    echo "<rsc_location id=\"l$i\" rsc=\"v$i\" node=\"n3\" score=\"-INFINITY\"/>"
done)
cluster 200 default 64 64 64
survey n1 n2 n3
expect_spread "20 VMs may not run on n3" "10 10 10 0" 0
survey n1 n2 n3
expect_spread "n3 dies" "15 15 0 0" 0 -d n3

CONSTRAINTS=$(for ((i = 1; i <= 5; i++)); do
    echo "<rsc_location id=\"l$i\" rsc=\"v$i\" node=\"n1\" score=\"10\"/>"
    echo "<rsc_colocation id=\"c$i\" rsc=\"v$((i + 10))\"
        with-rsc=\"v$((i + 20))\" score=\"-INFINITY\"/>"
done)
cluster 200 default 64 64 64
survey n1 n2 n3
settle "homes, and pairs that keep apart"
for i in 1 2 3 4 5; do
    grep -q "v$i	.*Started n1" revised || fail "v$i is not at home: $(<revised)"
done
[[ $SPREAD =~ ^(9|1[01])\ (9|1[01])\ (9|1[01])\ 0$ ]] || fail "not spread"
CONSTRAINTS=

step "priority, where there is not room for all"
for strategy in utilization balanced; do
    IMPORTANT=20 cluster 200 $strategy 11 11 11
    survey n1 n2 n3
    expect_spread "$strategy: start" "10 10 10 0" 0
    survey n1 n2 n3
    settle "$strategy: n1 dies" -d n1 # others may move to make room
    [[ $SPREAD == "0 11 11 8" ]] || fail "$strategy: $SPREAD"
    for ((i = 1; i <= 20; i++)); do
        grep -q "v$i	.*Started" revised || fail "v$i does not run"
    done
done

step "nothing holds them but that"
cluster 0 default 64 64 64
expect_spread "start" "10 10 10 0" 0
survey n1 n2 n3
expect_spread "all have told" "10 10 10 0" 0

step "plain ratings send them all to one node"
cluster 200 default 64 64 64
tell n1 65
tell n2 62
tell n3 53
expect_spread "start" "30 0 0 0" 0
expect_spread "it dies" "0 30 0 0" 0 -d n1
