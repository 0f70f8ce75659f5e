// Package packages installs each SDK package that `make release` builds into a directory outside the checkout, and
// exchanges messages with the example bot from that SDK's README. The tests have the build tag deploy, and `make
// release-check` runs them.
package packages
