package unofficial

import (
	"os"
	"reflect"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
)

// A new Badger in go.mod would make every release refuse to start, while the tests still pass.
func TestGoModHasTheKnownVersion(t *testing.T) {
	text, err := os.ReadFile("../../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	mentions := regexp.MustCompile(regexp.QuoteMeta(Module)+`\s+\S+`).FindAllString(string(text), -1)
	if len(mentions) != 1 || mentions[0] != Module+" "+Version {
		t.Fatalf(`go.mod has %q, and the known version is %s. Follow "Upgrading Badger" in doc.go.`, mentions, Version)
	}
	if err := Check(); err != nil {
		t.Fatal(err)
	}
}

// What counts is the code that was built in, whatever the program's go.mod requires.
func TestCheckVersion(t *testing.T) {
	with := func(version string, replacement *debug.Module) *debug.BuildInfo {
		return &debug.BuildInfo{Path: "example.org/app", Deps: []*debug.Module{
			{Path: "github.com/dgraph-io/badger/v3", Version: "v3.2103.5"},
			{Path: Module, Version: version, Replace: replacement},
		}}
	}
	testWithModules := with("v4.99.0", nil)
	testWithModules.Path += ".test"
	const replace = ".*Put `replace " + Module + " => " + Module + " " + Version + "`"

	for _, c := range []struct {
		name  string
		build *debug.BuildInfo
		want  string // matches the error; empty for none
	}{
		{"the known version", with(Version, nil), ""},
		{"a later version", with("v4.99.0", nil), "v4.99.0.*" + Version + ".*go get " + Module + "@" + Version},
		{"replaced with the known version", with("v4.99.0", &debug.Module{Path: Module, Version: Version}), ""},
		{"replaced with another version", with(Version, &debug.Module{Path: Module, Version: "v4.1.0"}), "v4.1.0" + replace},
		{"a fork", with(Version, &debug.Module{Path: "example.org/fork", Version: Version}), "example.org/fork" + replace},
		{"a folder", with(Version, &debug.Module{Path: "../badger", Version: "(devel)"}), "../badger" + replace},
		{"a module of the workspace", with("(devel)", nil), "workspace" + replace},
		{"no information", nil, "does not record"},
		{"no modules", &debug.BuildInfo{Path: "example.org/app"}, "does not record"},
		{"a test without modules", &debug.BuildInfo{Path: "example.org/app.test"}, ""},
		{"a test with modules", testWithModules, "v4.99.0"},
	} {
		err := checkVersion(c.build)
		if (err == nil) != (c.want == "") || err != nil && !regexp.MustCompile(c.want).MatchString(err.Error()) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

// A field that is gone or has another type is named in an error, and causes no panic.
func TestUnexpectedFields(t *testing.T) {
	type (
		levelsInAMap struct {
			lc *struct{ levels map[int]*int }
		}
		otherLevels struct {
			lc       *struct{ levels []*struct{ totalSize uint64 } }
			manifest string
		}
		otherTable struct{ ref int32 }
	)
	realDB, realTable := reflect.TypeFor[*badger.DB](), reflect.TypeFor[*table.Table]()
	for _, c := range []struct {
		db, table reflect.Type
		want      string
	}{
		{reflect.TypeFor[*struct{}](), realTable, "lc.levels"},
		{reflect.TypeOf(&levelsInAMap{lc: nil}), realTable, "lc.levels"},
		{reflect.TypeOf(&otherLevels{lc: nil, manifest: ""}), realTable, "manifest.fp"},
		{reflect.TypeFor[*otherLevels](), realTable, "totalSize"},
		{realDB, reflect.TypeOf(&otherTable{ref: 0}), "fields ref"},
	} {
		if _, err := findLayout(c.db, c.table); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v and %v: %v, want an error about %s", c.db, c.table, err, c.want)
		}
	}
}
