# This workflow has not run yet. .ci/job has what each job does, and docs/HACKING.md describes them.
# The jobs fetch the whole history, because the upgrade tests build earlier releases.
name: CI

on:
  pull_request:
  push:
    tags: ["v*"]
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: .ci/hosted run

  repeat:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      # The first parent of the merge that GitHub checks out is the current head of the base branch.
      - run: .ci/hosted repeat HEAD^1

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    name: ${{ matrix.run || 'ci' }} on ${{ matrix.architecture }}
    strategy:
      fail-fast: false
      matrix:
        architecture: [x86-64, arm64]
        run: ["", product, deployment]
        include:
          # These boot x86-64 kernels, or use old libraries that were built for x86-64.
          - architecture: arm64
            run: deployment
            options: --without packaging --without server --without cgroup_v2 --without old_kernel --without kernel_tls
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: .ci/hosted run ${{ matrix.run }} ${{ matrix.options }}

  packages:
    if: github.event_name == 'push'
    name: packages for ${{ matrix.architecture }}
    strategy:
      fail-fast: false
      matrix:
        architecture: [x86-64, arm64]
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: .ci/hosted packages "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v6
        with:
          name: ringmain-${{ matrix.architecture }}
          path: build/packages/
          if-no-files-found: error
