// Package upgrade tests the upgrade from the last release, node by node and with a rollback, while clients exchange
// messages. It also tests those fixtures of package formats that contain expiring rows. Package oldreleases tests earlier
// releases.
package upgrade
