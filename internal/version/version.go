// Package version names this build. The file VERSION beside it is the project's only version:
// the binary embeds it, and deploy/version gives it to the packages.
package version

import (
	"cmp"
	_ "embed"
	"runtime/debug"
	"strings"
)

// number is a release's number such as 0.4.0, or between releases the next one's with -dev.
//
//go:embed VERSION
var number string

// The linker sets these.
var (
	// packaged is the version of the packages that hold this binary. deploy/build sets it.
	packaged string
	// commit is set by make build, because Go records none in a git worktree or with -buildvcs=false.
	commit string
)

// Number returns the text of the file VERSION, without a commit. The SDKs use Number, because the commit in their build
// information would be that of the importing program, not Rookery's.
func Number() string { return strings.TrimSpace(number) }

// String returns a release's number, such as 0.4.0. Any other build gets -dev, and its commit if
// that is known: 0.4.0-dev+52004c03.
func String() string {
	var module string
	if info, ok := debug.ReadBuildInfo(); ok {
		module = info.Main.Version
	}
	return cmp.Or(packaged, fromSource(Number(), module, commit))
}

// fromSource names a build that is in no package. module is the version that Go has recorded.
func fromSource(number, module, commit string) string {
	release, isBetweenReleases := strings.CutSuffix(number, "-dev")
	if module == "v"+release && !isBetweenReleases {
		return release // as after go install of the release's tag
	}

	commit = cmp.Or(commit, commitOf(module))
	if commit == "" {
		return release + "-dev"
	}
	return release + "-dev+" + commit
}

// commitOf returns the commit of a pseudo-version, such as v0.0.0-20260101000000-52004c03aaaa+dirty.
func commitOf(module string) string {
	parts := strings.Split(module, "-")
	if len(parts) < 3 {
		return ""
	}
	return strings.Replace(parts[len(parts)-1], "+dirty", "-dirty", 1)
}
