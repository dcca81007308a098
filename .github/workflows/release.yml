name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - run: deploy/release build "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: dist-${{ matrix.runner }}
          path: dist/

  clients:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - run: deploy/package --only clients
      - uses: actions/upload-artifact@v4
        with:
          name: dist-clients
          path: dist/

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - run: deploy/site
      - uses: actions/upload-pages-artifact@v3
        with:
          path: .build-site/

  publish:
    needs: [test, build, clients, site]
    # The build for arm64 may have failed. deploy/release refuses to publish without the one for amd64.
    if: >-
      !cancelled() && needs.test.result == 'success' && needs.clients.result == 'success' &&
      needs.site.result == 'success'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: dist-*
          path: dist/
          merge-multiple: true
      - run: deploy/release publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}

  publish-site:
    needs: publish
    # By default, a failed build for arm64 would also skip this job.
    if: ${{ !cancelled() && needs.publish.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
