name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The check installs the Debian package and builds the image, in namespaces of its own.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the check has pip clone this checkout
          persist-credentials: false
      - uses: ./.github/actions/setup
      - name: Compare the tag with the version
        run: |
          version=$(deploy/version)
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "The tag is $GITHUB_REF_NAME, but this commit has version $version."; exit 1; }
      - run: .ci/packages gcc npm zip unzip && make release release-check
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: dist
          if-no-files-found: error

  # Only this job may write to the repository, and it runs none of the repository's code.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - name: Publish the files, with the changelog's section as notes
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          (cd dist && sha256sum --check --quiet SHA256SUMS)
          awk -v heading="## ${GITHUB_REF_NAME#v}" '/^## / {inside = ($0 == heading); next} inside' dist/CHANGELOG.md >notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Rookery ${GITHUB_REF_NAME#v}" --notes-file notes.md dist/*
