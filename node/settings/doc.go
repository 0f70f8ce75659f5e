// Package settings has everything that an operator can configure, and the rules for starts and reloads.
// A program that embeds a node needs only [Of], and [Node] for the fields of node.Config. The rest is for Rookery's own packages.
//
// Each setting is one row of the table that [Topics] returns. The flags, variables and YAML keys, the help, `rookery config`,
// `rookery ctl setting`, docs/reference/configuration.md and the rules in cluster/control/service all come from that table.
//
// To add a setting:
//
//  1. Add a field to [Node], and a row to the file of its topic. [Setting] describes the columns.
//  2. Check a rule that involves several settings in that file too, with a [Fault] that names them.
//  3. Use the field. Read a setting of the service from the configuration in force, or build a servicePart of package node from it.
//  4. Run make docs.
//
// Settings are printed and logged, so a value must never be a secret. Let the
// setting name a file that holds the secret, or give it the kind hidden.
//
// The files, in the order in which a value passes them:
//
//	table, row, kinds           the table, its columns, and the types of values; each topic has a file, such as backup.go
//	flags, environment, file    collect texts with their source
//	load, config                parse the texts, lowest precedence first, and check the combination; all errors are reported at once
//	start, files, join          check the configuration against this machine, and complete it
//	live_*                      put the cluster's values over the node's own, and change them
//	start_*, trials, ask        check a reload, in the running node
//	print, list, help, docs     show the settings
package settings
