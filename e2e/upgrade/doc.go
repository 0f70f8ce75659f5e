// Package upgrade tests the upgrade from the last release, node by node and with a rollback, while clients talk.
// It also runs the fixtures of package formats whose rows expire. Package oldreleases has the earlier releases.
package upgrade
