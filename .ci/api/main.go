// Command api prints the breaks of the Go API between two checkouts: api OLD NEW PACKAGE...
//
// The apidiff command identifies a type of another package by its path. It does not look into the
// types that node.Config has from elsewhere, and it takes a move that leaves an alias for a break.
// So this command gives apidiff's library each checkout as a single package.
package main

import (
	"fmt"
	"go/types"
	"iter"
	"log"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/rookery-im/rookery/"

func main() {
	released := load(os.Args[1], os.Args[3:])
	var paths []string
	for object := range released {
		if importable(object) && hasPackage(os.Args[2], object.Pkg()) {
			paths = append(paths, object.Pkg().Path())
		}
	}
	for _, change := range apidiff.Changes(released.merge(), load(os.Args[2], paths).merge()).Changes {
		if !change.Compatible {
			fmt.Println(strings.ReplaceAll(change.Message, "Rookery/", ""))
		}
	}
}

// hasPackage reports whether a checkout still has a package. The names of a deleted one count as removed.
func hasPackage(dir string, pkg *types.Package) bool {
	files, _ := filepath.Glob(filepath.Join(dir, strings.TrimPrefix(pkg.Path(), module), "*.go")) // it fails only on a bad pattern
	return len(files) > 0
}

// api is a set of the module's package-level names.
type api map[types.Object]bool

// load returns the exported names of some packages, and all that a program can reach from them.
func load(dir string, patterns []string) api {
	mode := packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, patterns...)
	if err != nil {
		log.Fatal(err)
	}
	if len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		log.Fatalf("a package is missing or does not compile in %s", dir)
	}
	a := api{}
	for _, pkg := range loaded {
		for _, name := range pkg.Types.Scope().Names() {
			if object := pkg.Types.Scope().Lookup(name); importable(object) {
				a.add(object)
			}
		}
	}
	return a
}

func importable(object types.Object) bool {
	return object.Exported() && !strings.Contains(object.Pkg().Path()+"/", "/internal/")
}

// add adds a name and the types that it uses. A type brings its methods and constants.
func (a api) add(object types.Object) {
	if a[object] || object.Pkg() == nil || !strings.HasPrefix(object.Pkg().Path(), module) {
		return
	}
	a[object] = true
	a.reach(object.Type())
	named, ok := object.Type().(*types.Named)
	if !ok || named.Obj() != object {
		return
	}
	a.reach(named.Underlying())
	reachMembers(a, named.Methods())
	for _, name := range object.Pkg().Scope().Names() {
		if constant, ok := object.Pkg().Scope().Lookup(name).(*types.Const); ok && constant.Type() == named {
			a.add(constant)
		}
	}
}

func (a api) reach(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		a.add(t.Obj())
		for argument := range t.TypeArgs().Types() {
			a.reach(argument)
		}
	case *types.Struct:
		reachMembers(a, t.Fields())
	case *types.Interface:
		reachMembers(a, t.Methods())
	case *types.Signature:
		for _, list := range []*types.Tuple{t.Params(), t.Results()} {
			for variable := range list.Variables() {
				a.reach(variable.Type())
			}
		}
	case *types.Map:
		a.reach(t.Key())
		a.reach(t.Elem())
	case interface{ Elem() types.Type }:
		a.reach(t.Elem())
	}
}

func reachMembers[T types.Object](a api, members iter.Seq[T]) {
	for member := range members {
		if member.Exported() {
			a.reach(member.Type())
		}
	}
}

// merge moves the names into one package. The types become unexported ones with exported aliases,
// because apidiff pairs those by where they are used, whatever their names.
func (a api) merge() *types.Package {
	merged := types.NewPackage(module, "rookery")
	for object := range a {
		name, public := strings.TrimPrefix(object.Pkg().Path(), module)+"."+object.Name(), importable(object)
		var entry types.Object = types.NewVar(0, merged, "Rookery/"+name, object.Type())
		switch object := object.(type) {
		case *types.Const:
			entry = types.NewConst(0, merged, entry.Name(), object.Type(), object.Val())
		case *types.Func:
			entry = types.NewFunc(0, merged, entry.Name(), object.Signature())
		case *types.TypeName:
			entry = types.NewTypeName(0, merged, entry.Name(), object.Type())
			*object = *types.NewTypeName(0, merged, name, object.Type())
		}
		if public {
			merged.Scope().Insert(entry)
		}
	}
	return merged
}
