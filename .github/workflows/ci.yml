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
  pull-request:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      # The first parent of the merge that GitHub checks out is the current head of the base branch.
      BASE: HEAD^1
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: tests/ci/check_record.sh "$BASE"
      - run: .ci/hosted pull-request "$BASE"

  every-run:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    name: every run on ${{ matrix.architecture }}
    strategy:
      fail-fast: false
      matrix:
        architecture: [x86-64, arm64]
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: .ci/hosted every-run

  list-shares:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      shares: ${{ steps.list.outputs.shares }}
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - id: list
        run: |
          shares=$(python3 tests/ci/run.py --list-shares)
          echo "shares=$shares" >>"$GITHUB_OUTPUT"

  share:
    needs: list-shares
    name: share:${{ matrix.share }} on ${{ matrix.architecture }}
    strategy:
      fail-fast: false
      max-parallel: 12 # leaves runners for pull requests
      matrix:
        include: ${{ fromJSON(needs.list-shares.outputs.shares) }}
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 120
    env:
      SHARE: ${{ matrix.share }}
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false }
      - run: .ci/hosted share "$SHARE"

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
