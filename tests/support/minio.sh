#!/bin/sh
# Installs MinIO, the S3 server of the tests, into build/minio. Debian 12 has no package of it. With micromamba it comes from
# conda-forge; otherwise Go builds it, which takes some minutes.
set -eu
cd "$(dirname "$0")/../.."
mkdir -p build
exec 9>build/minio.lock
flock 9
[ ! -x build/minio/bin/minio ] || exit 0
rm -rf build/minio
if command -v micromamba >/dev/null; then
    micromamba create --quiet --yes --prefix "$PWD/build/minio" --override-channels --channel conda-forge minio-server
elif command -v go >/dev/null; then # RELEASE.2025-01-20T14-49-07Z
    GOBIN=$PWD/build/minio/bin CGO_ENABLED=0 go install -ldflags=-s github.com/minio/minio@v0.0.0-20250120144907-827004cd6d3d
else
    echo "MinIO cannot be installed without micromamba or Go" >&2
    exit 1
fi
