//go:build linux

package harness

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
)

// Torture selects the long runs. Main hides ROOKERY_TORTURE from nodes, because release 0.1 refuses that variable.
var Torture = os.Getenv("ROOKERY_TORTURE") == "1"

// Main builds the binary and runs a subject's tests. Every subject calls it from TestMain.
func Main(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		fmt.Println("-short skips the end-to-end tests")
		return
	}

	err := errors.Join(disableResultCache(), buildBinary(), prepareNodes())
	if err != nil {
		fmt.Fprintln(os.Stderr, errors.Join(err, os.RemoveAll(programsDir)))
		os.Exit(1)
	}
	defer os.RemoveAll(programsDir)

	debug.SetGCPercent(400) // kin-openapi compiles a schema for each check, which makes much garbage
	m.Run()
}

// disableResultCache prevents `go test` from reporting "(cached)", because go test cannot know that the tests depend on the
// server's source. Go caches a result only if the test binary has logged which files it read.
func disableResultCache() error { return flag.Set("test.testlogfile", "") }

// prepareNodes sets the environment that nodes inherit. Nodes get one event loop on any machine, unless a test or
// ROOKERY_LOOPS asks for more. Many tests read log/ and store/, which assumes one loop, and old releases have no
// setting for loops.
func prepareNodes() error {
	return errors.Join(os.Setenv("GOMAXPROCS", "2"), os.Unsetenv("ROOKERY_TORTURE"))
}
