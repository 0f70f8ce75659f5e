// Package cheaphash lets this module's tests make nodes hash new passwords in microseconds. A real hash
// takes 25 ms of CPU time, and a node on a busy machine refuses the logins that wait too long for theirs.
//
// Such hashes protect nothing, so no flag, variable or field of node.Config turns them on.
package cheaphash

import "sync/atomic"

// LinkerFlag turns cheap hashes on in a server that a test builds.
const LinkerFlag = "-X github.com/rookery-im/rookery/internal/testing/cheaphash.linked=true"

var (
	linked  string
	enabled atomic.Bool
)

// Enable turns cheap hashes on for the nodes that this process starts from now on. internal/lint lets only tests call it.
func Enable() { enabled.Store(true) }

// Enabled reports whether a test has asked for cheap hashes.
func Enabled() bool { return linked != "" || enabled.Load() }
