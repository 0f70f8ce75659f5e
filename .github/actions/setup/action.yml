name: Set up
description: Gives a job in a Debian container the programs that .ci/run does not install itself.
runs:
  using: composite
  steps:
    # The job runs as root, and git and Firefox refuse folders of another user.
    - run: chown -R root:root "$GITHUB_WORKSPACE" "$HOME"
      shell: bash
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x
        check-latest: true
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
