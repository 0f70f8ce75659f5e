// Package settings defines everything that an operator can configure. The flags,
// environment variables, YAML keys, help, `rookery config` and
// docs/reference/configuration.md all come from the table that Topics returns.
//
// To add a setting:
//
//  1. Add a field to the Config of the package that uses it, with a default and a
//     check in Validate, and pass it through node.Config.
//  2. Add a Setting to its topic in table.go. Its kind (see kinds.go) locates the
//     field and sets the bounds. Errors then use the spelling that the operator used.
//  3. Check rules that involve several settings in node.Config.Validate, and
//     return a *node.Fault that names them.
//  4. To let the cluster change it while nodes run, list it in node.Config.LiveField.
//  5. Give it a Scope. One of the service also needs a rule in internal/service, and must be
//     live unless it names a file. Read it from the configuration in force, or build a servicePart from it.
//  6. Run make docs.
//
// Settings are printed and logged, so a value must never be a secret. Let the
// setting name a file that holds the secret, or give it the kind hidden.
//
// A node inside a Go program obeys the cluster's settings too. To list and change
// them through that node, set cfg.Settings = settings.Of(cfg) before node.Start.
//
// Loading has three stages. readFlags, readEnvironment and readFile collect texts
// with their source. loader.take parses them into the Config, lowest precedence
// first. loader.validate checks the combination. Each stage continues after an
// error, so that the operator sees all errors at once.
package settings
