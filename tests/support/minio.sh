#!/bin/sh
# Installs MinIO, the S3 server of the tests, into build/minio. Debian 12 has no package of it. If conda-forge
# cannot be reached or has none for this architecture, Go builds it, which takes some minutes.
set -eu
cd "$(dirname "$0")/../.."
mkdir -p build
exec 9>build/minio.lock
flock 9
[ ! -x build/minio/bin/minio ] || exit 0
rm -rf build/minio
tests/support/conda.sh build/minio minio-server && exit
echo "MinIO could not be installed from conda-forge, so Go builds it." >&2
# RELEASE.2025-01-20T14-49-07Z
GOBIN=$PWD/build/minio/bin CGO_ENABLED=0 go install -ldflags=-s github.com/minio/minio@v0.0.0-20250120144907-827004cd6d3d
