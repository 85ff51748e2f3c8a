name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  all:
    name: Shard ${{ matrix.shard }}, PostgreSQL ${{ matrix.postgres }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
        postgres: [15, 18]
    # Privileged, because the tests run Podman, mount disks and make network namespaces.
    container:
      image: python:3.13-bookworm
      options: --init --shm-size=2g --privileged
    env:
      # Empty for 18, which comes with npm.
      BATON_TEST_POSTGRES: ${{ matrix.postgres == 15 && '/usr/lib/postgresql/15' || '' }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: apt-get install --yes --no-install-recommends postgresql-15 default-jdk-headless maven iproute2
      - name: Install the oldest supported Python
        run: |
          micromamba create --yes --override-channels --channel conda-forge --prefix /opt/python python=3.10
          ln -s /opt/python/bin/python3.10 /usr/local/bin/
      - run: .ci/run --all --shard ${{ matrix.shard }}/8
