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

// Torture reports whether ROOKERY_TORTURE=1 has enabled the long test runs. Main removes that variable from the
// environment of the nodes, because release 0.1 rejects it.
var Torture = os.Getenv("ROOKERY_TORTURE") == "1"

// Main builds the binary and runs the tests of one package. Every e2e test package calls Main from TestMain.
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

// disableResultCache prevents `go test` from reporting "(cached)", because go test cannot know that the tests depend on
// the server's source. It turns off the log of the files that the test binary reads. Without that log, Go caches no
// result.
func disableResultCache() error { return flag.Set("test.testlogfile", "") }

// prepareNodes sets the environment that nodes inherit. GOMAXPROCS=2 gives a node one event loop on any machine, unless
// a test or ROOKERY_LOOPS asks for more. Many tests need a single loop, because they read log/ and store/ directly. The
// loops setting cannot be used instead, because old releases do not have it.
func prepareNodes() error {
	return errors.Join(os.Setenv("GOMAXPROCS", "2"), os.Unsetenv("ROOKERY_TORTURE"))
}
