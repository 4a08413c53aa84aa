name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: Node ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        node: [20, 24]
    container:
      # .ci/run installs Debian's packages as root.
      image: node:${{ matrix.node }}-bookworm
      # Tests create network and mount namespaces, and wait until orphaned processes are gone.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The released versions are built from their commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install micromamba, with which tests get other versions of Node
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: bash .ci/run

  tarballs:
    name: Build the npm tarballs
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: lts/*
      - run: npm ci
      - run: npm run build:npm
      - uses: actions/upload-artifact@v6
        with:
          name: tarballs
          path: dist/packages
          if-no-files-found: error
          retention-days: 7

  smoke:
    name: Smoke test (${{ matrix.runner }})
    needs: tarballs
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: lts/*
      - uses: actions/download-artifact@v7
        with:
          name: tarballs
          path: dist/packages
      - run: node .github/scripts/smoke-test-npm.js dist/packages

  audit:
    name: Dependency audit
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: lts/*
      # Includes development dependencies, because the console bundles some of them.
      - run: npm audit --audit-level=high
