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
