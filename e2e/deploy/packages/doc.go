// Package packages installs each SDK's package from `make release` outside the checkout, and talks to the bot
// in its README. The tests have the build tag deploy, and `make release-check` runs them.
package packages
