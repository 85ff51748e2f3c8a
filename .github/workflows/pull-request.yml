name: Pull request

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests install Debian's packages, as root. Without --init, killed processes stay as zombies and look alive.
    # Privileged, because slow tests run Podman, mount disks and make network namespaces.
    container:
      image: python:3.15-bookworm
      options: --init --shm-size=2g --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build releases from the history, and its length chooses the shard of the slow tier.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: .ci/run
