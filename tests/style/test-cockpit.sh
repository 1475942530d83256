#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 300
#
# Cockpit's page: its types fit, the linter has nothing to say, its pure parts do
# what they should, and names that users typed stay text.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
need node
need npm
checks=(test)
[[ -z $(files '^src/cockpit/' | unchecked) ]] || checks+=(types lint)
page=${QM_BUILD:?the build directory}/cockpit
src/cockpit/build-page "$page" --tools || exit 1
cd "$page" || exit 1
code=0
for check in "${checks[@]}"; do
    npm run --silent "$check" || {
        echo "failed: npm run $check"
        code=1
    }
done
if grep -rnE 'innerHTML|outerHTML|insertAdjacentHTML|document\.write' \
    --include='*.ts' --include='*.tsx' --exclude-dir=node_modules .; then
    echo "failed: texts are texts"
    code=1
fi
exit $code
