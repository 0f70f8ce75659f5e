// Package compat holds only tests. They check that programs written against
// release db1db47 still compile. make api-check compares the whole API with the
// last release.
//
// The *_api_test.go files use, with its type, every exported name that the
// release offered in client, client/storetest and proto/rookery/client/v1, and
// every name reachable from node.Start, node.Node and node.Config. They were
// generated once from the release's type information. Never edit them, and keep
// them out of automated renames. If one no longer compiles, restore the name in
// the deprecated.go of its package, as an alias or an ignored field.
package compat
