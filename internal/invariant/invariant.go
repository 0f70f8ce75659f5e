// Package invariant is the one place that panics. A broken invariant is a bug
// in Rookery itself, never something that input, disk or network can cause.
package invariant

import "fmt"

// Prefix begins the message of every panic of Check.
const Prefix = "invariant broken: "

// Check panics with the message if ok is false.
func Check(ok bool, format string, args ...any) {
	if !ok {
		panic(Prefix + fmt.Sprintf(format, args...))
	}
}
