// Package formats holds only tests. They start a node on a data directory of every
// released format and check its contents through the REST API.
//
// The archives in testdata were written by the commits in their names, with
// the generate.sh beside them. Never change one. A new format or feature level adds one.
//
// No test may depend on today's date. Rows that expire are checked in e2e/upgrade, which sets the
// node's clock to the time of the fixture.
package formats
