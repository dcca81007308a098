name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # A job may take six hours. The phases of a group share their builds.
        phases:
          - build unit seeds tidy
          - acceptance failover system microhttpd
          - simulation model
          - mutants
          - upgrade
          - readme lint site api neighbours contract console monitoring kubernetes
          - gateway nats
          - disks changes links drill leaks
          - clients runtimes django integrations
          - clients-load overload security sqs
          - scale compaction
          - fuzz
          - package
          - containers
          - elsewhere hummingbird
    uses: ./.github/workflows/ci.yml
    with:
      full-phases: ${{ matrix.phases }}

  # What a new user runs, with the Swift that the README's link installs.
  latest-swift:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: swift:latest
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - run: deploy/run --detach && deploy/run --stop
      - run: deploy/test
      # Unlike the scripts, this uses the default build system.
      - run: swift test
        if: ${{ !cancelled() }}

  # Docker runs this architecture on most Macs.
  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 180
    container:
      image: swift:6.3-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - run: deploy/run --detach && deploy/run --stop
      - run: deploy/test
