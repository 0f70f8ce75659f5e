package fault

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/doctest"
)

// intro uses ' for a backquote, which a raw string cannot hold.
const intro = `
An error has a 'code', sometimes a 'reason' that narrows the code, and a 'message' for people to read ('detail' in REST). Handle an error by its
'code' first, and then by its 'reason'. New codes and reasons may be added. For a code that you do not recognise, use the 'retryable' field to decide whether
to retry. If an error has 'retryAfterMs', wait at least that long before you retry.

On this page, the outbox means the messages that a client has sent, but that the server has not yet acknowledged with a 'sent' frame. The
[protocol](../protocol.md) explains the outbox, and lists the WebSocket close codes.
`

// constant is a string constant of this package, with its comment.
type constant struct {
	name, value, comment string
	isCode               bool
}

func constants(t *testing.T) []constant {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var all []constant
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
				if literal, ok := spec.Values[0].(*ast.BasicLit); ok {
					all = append(all, constant{
						name: spec.Names[0].Name, value: strings.Trim(literal.Value, `"`),
						comment: strings.TrimSpace(spec.Doc.Text()), isCode: fmt.Sprint(spec.Type) == "Code",
					})
				}
			}
			return true
		})
	}
	return all
}

// The page must explain every code and reason that a client can get.
func TestDocsAreCurrent(t *testing.T) {
	var codes []constant
	reasons := map[string][][]string{} // rows by code
	for _, c := range constants(t) {
		if c.isCode {
			codes = append(codes, c)
		}
		if !strings.HasPrefix(c.name, "Reason") {
			continue
		}
		for line := range strings.SplitSeq(c.comment, "\n") {
			code, text, _ := strings.Cut(line, ": ")
			meaning, action, ok := strings.Cut(text, ". ")
			if !ok {
				t.Errorf(`%s needs a comment of the form "code: What it means. What a client does."`, c.name)
			}
			reasons[code] = append(reasons[code], []string{"`" + c.value + "`", meaning + ".", action})
		}
	}

	page := doctest.Title("Error codes", "the comments in internal/domain/fault") + strings.ReplaceAll(intro, "'", "`")
	for _, c := range codes {
		retry := "not retryable"
		if Code(c.value).Retryable() {
			retry = "retryable"
		}
		page += fmt.Sprintf("\n## %s\n\nHTTP %d, %s. %s\n", c.value, Code(c.value).Status(), retry, strings.TrimPrefix(c.comment, c.name+": "))
		page += doctest.Table([]string{"reason", "meaning", "what to do"}, reasons[c.value])
		delete(reasons, c.value)
	}
	for code := range reasons {
		t.Errorf("a reason's comment names %q, which is not a documented code", code)
	}
	doctest.Check(t, "../../../docs/reference/errors.md", doctest.Linked(page))
}
