package lint

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

const (
	typeMethods  = 90 // hard limit; under 40 is the aim
	commandLines = 4000
)

// A limit on files does not stop a type from growing over many of them. The public SDK is
// exempt, because its methods are released.
func TestTypesStaySmall(t *testing.T) {
	methods := map[string]int{}
	for _, s := range tree(t) {
		for _, decl := range s.ast.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv != nil && isLibrary(s) && s.dir != "client" {
				methods[s.dir+"."+strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")]++
			}
		}
	}
	for name, n := range methods {
		if n > typeMethods {
			t.Errorf("%s has %d methods, more than %d: split it by the owners of its data", name, n, typeMethods)
		}
	}
}

// A command parses its flags and calls a library.
func TestCommandsStaySmall(t *testing.T) {
	lines := 0
	for _, s := range tree(t) {
		if under(s.dir, "cmd") && isLibrary(s) {
			lines += s.lines
		}
	}
	if lines > commandLines {
		t.Errorf("cmd has %d source lines, more than %d: move the logic to node or apps", lines, commandLines)
	}
}
