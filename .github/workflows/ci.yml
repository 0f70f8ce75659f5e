name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Only these runs have new seeds.
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# A newer commit of a pull request ends the run of the older one. Every other run goes on.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          steps=$(.ci/run --all --list | jq -Rnc '[inputs]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"
        shell: bash

  step:
    name: ${{ matrix.step }} (Node ${{ matrix.node }})
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
        node: [24]
        # The TypeScript SDK still promises to work on Node 20.
        include:
          - {step: web-sdk, node: 20}
          - {step: web-app, node: 20}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The tests need Debian 12 and root, and make network namespaces and FUSE mounts.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the releases are built from the history
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/run --seed "$SEED" "$STEP"
        env:
          SEED: ${{ github.event_name == 'schedule' && github.run_id || 1 }}
          STEP: ${{ matrix.step }}
      - uses: actions/upload-artifact@v6
        if: failure() || cancelled()
        with:
          name: logs-${{ matrix.step }}-${{ matrix.node }}
          path: bin/ci
          if-no-files-found: ignore

  # A branch rule can require this one job, whichever steps .ci/run has.
  ci:
    needs: step
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - run: test "$RESULT" = success
        env:
          RESULT: ${{ needs.step.result }}
