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
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        node: [26]
    container:
      # .ci/run installs Debian's packages as root.
      image: node:${{ matrix.node }}-bookworm
      # Tests create network and mount namespaces, and wait until orphaned processes are gone.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The released versions are built from their commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run

  main:
    name: Main tests (${{ matrix.runner }}, Node ${{ matrix.node }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-latest, node: latest }
          - { runner: macos-latest, node: '26' }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci
      # With CI=true, skipping the tests that need Linux or another program would be a failure.
      - run: CI=false npm test

  image:
    name: Docker and Compose (${{ matrix.runner }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker build --tag lockstep .
      - run: .github/scripts/smoke-test-image.sh lockstep
      - run: docker compose up --wait
      - run: docker run --rm --network host lockstep health --cluster
      - if: failure()
        run: docker compose logs

  tarballs:
    name: Build the npm tarballs
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm run build:npm
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: tarballs
          path: dist/packages
      - run: node .github/scripts/smoke-test-npm.js dist/packages

  audit:
    name: Dependency audit
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Includes development dependencies, because the console bundles some of them.
      - run: npm audit --audit-level=high
