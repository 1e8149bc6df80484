name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The parts of the gate. Those that share a build share a job.
        parts: [format lint, demo quick tests]
    container:
      image: debian:12
      # The tests create namespaces, and need an init process that reaps orphans.
      options: --init --privileged
    steps:
      # Without git, the checkout would have no history.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: .ci/toolchain
      # GITHUB_BASE_REF is set only for a pull request.
      - run: scripts/check --no-skips ${{ matrix.parts }} ${GITHUB_BASE_REF:+--since "origin/$GITHUB_BASE_REF"}
