// Package lint has only tests. They read the repository's Go files and enforce rules that the
// compiler cannot: which folder may import what, which dependencies are confined to one folder, and
// a few banned practices. Each ban is listed in a table with its reason and the alternative, and a
// failure prints both.
//
// The files are parsed but not type-checked, so the tests cover every operating system and build
// tag, and need no dependencies.
package lint
