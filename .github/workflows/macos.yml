# A workflow of its own, so that a release does not depend on it.
name: macOS

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:

permissions:
  contents: read

jobs:
  # The server needs Linux, so this job only builds the client libraries, and a package that depends on them.
  macos:
    runs-on: macos-26
    timeout-minutes: 180
    defaults:
      run:
        working-directory: tandem
    steps:
      - uses: actions/checkout@v4
        with:
          path: tandem
      - uses: maxim-lobanov/setup-xcode@v1
        with:
          xcode-version: latest-stable
      - run: swift build --target TandemURLSession
      - run: swift build --target ChatExample
      - run: swift build --target TandemClient --traits ServiceLifecycle,Tracing
      - name: Build the package of docs/use/libraries.md
        run: |
          mkdir -p ../shop/Sources/shop ../shop/Tests/ShopTests
          Tests/Tools/swift-example '// swift-tools-version: 6.2' >../shop/Package.swift
          Tests/Tools/swift-example 'import TandemClient' >../shop/Sources/shop/main.swift
          Tests/Tools/swift-example 'import TandemTesting' >../shop/Tests/ShopTests/OrderTests.swift
          swift build --package-path ../shop --build-tests
