#!/bin/sh
# No file names the host of a package registry: machines behind a mirror of their own have other ones. Tools take the host
# from their own settings; tests/support/debian_mirror.sh tells apt's.
cd "$(dirname "$0")/../.." || exit
hosts='(deb|ftp[.a-z]*|security|snapshot|archive)[.]debian[.]org|(archive|security)[.]ubuntu[.]com|(test[.])?pypi[.]org|pythonhosted[.]org
registry[.](npmjs[.]org|yarnpkg[.]com)|repo[0-9]*[.]maven[.]|central[.]sonatype[.]com|(proxy|sum)[.]golang[.]org|crates[.]io|rubygems[.]org
docker[.]io([^=]|$)|quay[.]io|ghcr[.]io|packages[.]confluent[.]io'
! find . -type f ! -path './.git/*' ! -path './build*' ! -path './ringmain-data/*' ! -path '*/node_modules/*' \
    -exec grep -nHIE "$hosts" {} + | sed 's/^\.\///; s/$/   <- host of a package registry/' | grep .
