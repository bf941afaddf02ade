# Runs the gate for each push and pull request, and the full run once a week. For a release tag, release.yml calls
# this workflow and waits for the result.
name: ci

on:
  push:
    branches: ["**"]
  pull_request:
  schedule:
    - cron: "17 0 * * 6"
  workflow_call:
    inputs:
      command:
        description: What to run instead of .ci/run
        type: string

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      # The tests need --privileged to create namespaces and mounts, and --init to reap orphaned processes. They also
      # build overlay file systems from directories in their cache. The cache is therefore a volume, because the
      # container's root is already an overlay, and Linux restricts the nesting of overlays.
      options: --privileged --init --volume /var/cache/shoal-tests
    timeout-minutes: 180  # This is twice the time of a full run from empty caches.
    env:
      CCACHE_DIR: /var/cache/shoal-tests/ccache
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Install git
        run: apt-get update -qq && apt-get install -qq -y --no-install-recommends bzip2 ca-certificates git zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The linters and the upgrade tests need the history.
      - uses: actions/cache@v4
        with:
          path: |
            /var/cache/shoal-tests/ccache
            /var/cache/shoal-tests/clang-tidy
            /var/cache/shoal-tests/released
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - uses: mamba-org/setup-micromamba@v2  # test/setup/tools installs programs with micromamba.
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Run the checks
        run: |
          git config --global --add safe.directory '*'
          bash ${{ inputs.command || (github.event_name == 'schedule' && '.ci/run --all') || '.ci/run' }}
