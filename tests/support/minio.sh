#!/bin/sh
# Installs MinIO, the S3 server of the tests, from conda-forge into build/minio. It needs micromamba.
set -eu
cd "$(dirname "$0")/../.."
mkdir -p build
exec 9>build/minio.lock
flock 9
[ ! -x build/minio/bin/minio ] || exit 0
command -v micromamba >/dev/null || { echo "MinIO cannot be installed without micromamba" >&2; exit 1; }
rm -rf build/minio
micromamba create --quiet --yes --prefix "$PWD/build/minio" --override-channels --channel conda-forge minio-server
