package lint

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A change on Linux must not break the other platforms of a release. Building those takes many
// minutes with an empty cache, so this test only checks their types, which takes seconds.
func TestOtherPlatformsCompile(t *testing.T) {
	if testing.Short() {
		t.Skip("starts go list")
	}
	_, rest, _ := strings.Cut(readText(t, os.DirFS("../.."), "Makefile"), "\nCROSS ?= ")
	line, _, _ := strings.Cut(rest, "\n")
	platforms := strings.Fields(line)
	if len(platforms) == 0 {
		t.Fatal("the Makefile names no platform in CROSS")
	}

	for _, platform := range platforms {
		t.Run(platform, func(t *testing.T) {
			goos, goarch, _ := strings.Cut(platform, "/")
			checked := map[string]*types.Package{"unsafe": types.Unsafe}
			for _, p := range shippedPackages(t, goos, goarch) {
				if checked[p.ImportPath] == nil {
					checked[p.ImportPath] = checkTypes(t, p, goarch, checked)
				}
			}
		})
	}
}

// platformPackage is a package as `go list` describes it for one platform.
type platformPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string // for the packages that the standard library vendors
	Module          struct{ Main bool }
}

// shippedPackages returns the packages of the server, the Go SDK and the C library's Go part, each after those that it imports.
func shippedPackages(t *testing.T, goos, goarch string) (all []platformPackage) {
	t.Helper()
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-buildvcs=false", "-json=ImportPath,Dir,GoFiles,ImportMap,Module",
		"./cmd/rookery", "./client/...", "./sdk/bridge")
	list.Dir, list.Stderr = "../..", t.Output()
	list.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}

	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p platformPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// checkTypes fails the test for each fault of a package. Of a dependency it checks only the declarations.
func checkTypes(t *testing.T, p platformPackage, goarch string, checked map[string]*types.Package) *types.Package {
	t.Helper()
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}

	config := types.Config{
		Importer:         checkedImports{checked, p.ImportMap},
		Sizes:            types.SizesFor("gc", goarch),
		IgnoreFuncBodies: !p.Module.Main,
		Error:            func(err error) { t.Error(err) },
	}
	result, _ := config.Check(p.ImportPath, positions, files, nil) // config.Error has reported the faults
	return result
}

type checkedImports struct {
	checked map[string]*types.Package
	renamed map[string]string
}

func (c checkedImports) Import(path string) (*types.Package, error) {
	return c.checked[cmp.Or(c.renamed[path], path)], nil
}
