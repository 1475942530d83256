# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Sourced by the test libraries: checks that cannot pass by accident.
#
#   is_false COMMAND...   instead of "! grep ..." and the like: true on exit code
#                         1, false on 0.  Any other code fails the test
#   is_refused COMMAND... instead of "! quickmig ...": true if it exits with an
#                         error.  A crash, a timeout or a command that cannot be
#                         run fails the test
#   attempt COMMAND...    false if COMMAND is, or if a subshell of it has called
#                         die or fail; that does not fail the test.  For polling
#   passes CHECK...       the same in a subshell, so CHECK itself may die or fail
#   with_all COMMAND...   runs it only with --all; else it counts as omitted
#   wants_all STEP...     true with --all; else each STEP counts as omitted
#
# In a subshell, such as $(...), "exit" ends only the subshell.  So failures
# there are written to a file, which the test's exit handler reads.

: "${FAILURE_LOG:=$(mktemp -u "${TMPDIR:-/tmp}/failures.XXXXXXXX")}"

record_failure() { # TEXT
    [[ $BASHPID == "$$" ]] || echo "$*" >>"$FAILURE_LOG"
}

# Prints and forgets the recorded failures; true if there were none.
no_failure_recorded() {
    [[ -e $FAILURE_LOG ]] || return 0
    sed 's/^/FAIL: earlier: /' "$FAILURE_LOG" >&2
    rm -f "$FAILURE_LOG"
    return 1
}

attempt() {
    local FAILURE_LOG=$FAILURE_LOG.$BASHPID attempt_code=0
    "$@" || attempt_code=$?
    no_failure_recorded 2>/dev/null && return "$attempt_code"
}

_in_subshell() ("$@")

passes() {
    attempt _in_subshell "$@"
}

_exits_from_1_to() { # MAXIMUM COMMAND...
    local exit_code=0
    "${@:2}" || exit_code=$?
    if [[ $exit_code -gt $1 ]]; then
        # Also from the test's own shell: the caller may have redirected stderr.
        echo "unexpected exit code $exit_code: ${*:2}" >>"$FAILURE_LOG"
        return 1
    fi
    [[ $exit_code -ne 0 ]]
}

is_false() {
    _exits_from_1_to 1 "$@"
}

is_refused() {
    _exits_from_1_to 123 "$@"
}

wants_all() {
    [[ ${QM_ALL:-no} != yes ]] || return 0
    printf 'omitted: %s\n' "$@" >&2
    return 1
}

with_all() {
    if wants_all "$*"; then "$@"; fi
}
