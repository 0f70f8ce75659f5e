name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A newer commit of a pull request ends the run of the older one. Each commit of main has its own run.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests need Debian 12 and root, and make network namespaces and FUSE mounts.
    container:
      image: node:20-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the releases are built from the history
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/run
      - uses: actions/upload-artifact@v6
        if: failure() || cancelled()
        with:
          name: logs
          path: bin/ci
          if-no-files-found: ignore
