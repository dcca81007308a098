name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      full:
        description: Run every phase, as deploy/test --full does.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.full && 360 || 90 }}
    container:
      image: swift:6.3-bookworm
      # The system tests mount file systems and create network namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade phase builds released commits.
          fetch-depth: 0
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          # Linters, Python environments and the programs of released versions.
          path: .build/tools
          key: tools-${{ inputs.full }}-${{ hashFiles('Tests/Released/releases.txt', 'Tests/Tools/**', '**/requirements.txt', 'docs/site/mermaid.txt') }}
      - name: Replace the image's libcurl headers with those that the Debian package needs
        run: apt-get update && apt-get install --yes --no-install-recommends bzip2 libcurl4-gnutls-dev
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run ${{ inputs.full && '--full' || '' }}

  # The server needs Linux, so this job only builds the client libraries.
  macos:
    runs-on: macos-26
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: maxim-lobanov/setup-xcode@v1
        with:
          xcode-version: latest-stable
      - run: swift build --target TandemURLSession
      - run: swift build --target TandemTesting
      - run: swift build --target TandemClient --traits ServiceLifecycle,Tracing
