package unofficial

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
)

// The only Badger for which the tricks are known to be correct.
const (
	Module  = "github.com/dgraph-io/badger/v4"
	Version = "v4.9.6"
)

// Check returns nil if this program's Badger is the known one, and otherwise says how to build it with that one.
func Check() error {
	_, err := checkedLayout()
	return err
}

func checkedLayout() (*layout, error) {
	build, _ := debug.ReadBuildInfo()
	if err := checkVersion(build); err != nil {
		return nil, err
	}
	return badgerLayout()
}

// wrongBadger returns the error for a program that is built with another Badger. found describes that Badger.
func wrongBadger(found, remedy string) error {
	return fmt.Errorf("this program is built with %s, but Rookery keeps data safe only with Badger %s. %s", found, Version, remedy)
}

// These instructions tell a developer how to build with the right Badger.
const (
	replaceLine = "replace " + Module + " => " + Module + " " + Version
	getKnown    = "Run `go get " + Module + "@" + Version + "`, or add `" + replaceLine + "` to go.mod, and build again"
	replaceCopy = "Put `" + replaceLine + "` into go.mod, remove any other Badger from go.mod and go.work, and build again"
)

var errNoVersion = wrongBadger("a tool that does not record the version of Badger", "Build it with `go build`, from a go.mod")

// checkVersion judges a program's build information, which may be nil.
func checkVersion(build *debug.BuildInfo) error {
	if build == nil {
		return errNoVersion
	}
	if isTest := strings.HasSuffix(build.Path, ".test"); isTest && len(build.Deps) == 0 {
		return nil // Go lists no modules in a library's test, so TestGoModHasTheKnownVersion checks go.mod
	}
	for _, required := range build.Deps {
		if required.Path != Module {
			continue
		}
		switch built := cmp.Or(required.Replace, required); {
		case built.Path != Module:
			return wrongBadger(built.Path+" "+built.Version+" in the place of Badger", replaceCopy)
		case built.Version == Version:
			return nil
		case built.Version == "(devel)":
			return wrongBadger("a copy of Badger from its workspace", replaceCopy)
		case required.Replace != nil:
			return wrongBadger("Badger "+built.Version, replaceCopy)
		default:
			return wrongBadger("Badger "+built.Version, getKnown)
		}
	}
	return errNoVersion
}
