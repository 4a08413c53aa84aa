# Pushing a version tag drafts a GitHub release. Nothing is public until a maintainer publishes the draft.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions: {}

jobs:
  build:
    name: Build and smoke test (${{ matrix.arch }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
    strategy:
      matrix:
        include:
          - { arch: x64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          # The Linux packages bundle this Node, so it needs the latest security fixes.
          node-version: 26
          check-latest: true
          package-manager-cache: false
      - run: .github/scripts/check-tag.sh "$GITHUB_REF_NAME"
      - run: sudo apt-get update && sudo apt-get install --yes rpm patchelf
      - run: npm ci
      - run: npm run release
      - run: node .github/scripts/smoke-test-npm.js dist/release
      - run: sudo .github/scripts/smoke-test-linux.sh dist/release "${GITHUB_REF_NAME#v}"
      - run: docker build --tag lockstep - < "dist/release/lockstep-${GITHUB_REF_NAME#v}-image-${{ matrix.arch }}.tar.gz"
      - run: .github/scripts/smoke-test-image.sh lockstep
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: dist/release
          if-no-files-found: error

  # Only this job can write to the repository, so it runs no code from npm.
  draft:
    name: Draft the release
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          path: dist
      - run: .github/scripts/merge-releases.sh dist/release dist/x64 dist/arm64
      - run: >-
          gh release create "$GITHUB_REF_NAME" dist/release/* --draft --verify-tag
          --title "Lockstep ${GITHUB_REF_NAME#v}" --notes-file dist/release/RELEASE-NOTES.md
        env:
          GH_TOKEN: ${{ github.token }}
