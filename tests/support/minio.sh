#!/bin/sh
# Installs MinIO, the S3 server of the tests, into build/minio. Debian 12 has no package of it.
set -eu
cd "$(dirname "$0")/../.."
mkdir -p build
exec 9>build/minio.lock
flock 9
[ ! -x build/minio/bin/minio ] || exit 0
rm -rf build/minio
tests/support/conda.sh build/minio minio-server
