# Runs the checks that take too long for every change. Those that measure times need an idle host, and are left out.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency: nightly

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        # The parts of the tiers soak and builds. Most need the release build, so they share a few jobs.
        parts:
          - bursts library program bindings examples servers
          - scenarios chaos restarts eviction fleet services kept failovers
          - coverage asan tsan
          - mutants simulator fuzz
          - analyzer sources
          - package
          - toolchains boost conda arm64
    container:
      image: debian:12
      # The tests create namespaces, and need an init process that reaps orphans.
      options: --init --privileged
    steps:
      # Without git, the checkout would have no history, from which some checks build earlier releases.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The checks install the newest servers and compilers with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: .ci/toolchain
      - run: scripts/check ${{ matrix.parts }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ strategy.job-index }}
          path: build/checks/*.log

  readme:
    name: The README's commands on Debian 13
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: debian:13
      options: --init --privileged
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: .ci/toolchain
      - run: scripts/demo
      - run: scripts/test
