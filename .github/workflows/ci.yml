name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      full-phases:
        description: Run only these phases, as deploy/test --full does.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.full-phases && 360 || 180 }}
    container:
      image: swift:6.3-bookworm
      # The system tests mount file systems and create network namespaces.
      options: --privileged --init
      # podman can't keep its containers on the overlay file system of another container.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade phase builds released commits.
          fetch-depth: 0
      - name: Trust the checkout, which belongs to the runner's user
        # Some phases clone it, and Git then checks the path of .git.
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          git config --global --add safe.directory "$GITHUB_WORKSPACE/.git"
      - uses: actions/cache@v4
        with:
          # Linters, Python environments and the programs of released versions.
          path: ~/.cache/tandem
          key: tools-${{ inputs.full-phases }}-${{ hashFiles('Tests/Released/releases.txt', 'Tests/Tools/**', 'deploy/lib.sh', '**/requirements.txt', 'docs/site/mermaid.txt') }}
      - name: Replace the image's libcurl headers with those that the Debian package needs
        run: apt-get update && apt-get install --yes --no-install-recommends bzip2 libcurl4-gnutls-dev
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: .ci/run ${{ inputs.full-phases && '--full' }} ${{ inputs.full-phases }}
