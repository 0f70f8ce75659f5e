// Package oldreleases tests the current binary with the data, clusters and SDKs of releases before the last one.
// Its first run builds every release in .ci/releases.txt from the git history, which takes up to a minute for each.
// `make releases` does that beforehand. Package upgrade needs only the last release.
package oldreleases
