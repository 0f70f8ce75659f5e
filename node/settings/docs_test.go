package settings

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/doctest"
)

// The page must match the table, because people read it before they have a binary.
func TestDocsAreCurrent(t *testing.T) {
	doctest.Check(t, "../../docs/reference/configuration.md", Markdown())
	doctest.Check(t, "../../cluster/control/service/table.gen.go", serviceRules(t))
}

// A new setting must have a valid, unique name and appear in the help and the docs.
func TestEverySettingIsDocumented(t *testing.T) {
	valid := regexp.MustCompile(`^[a-z]+(-[a-z0-9]+)*$`)
	var help strings.Builder
	WriteHelp(&help, "")
	docs, taken := Markdown(), map[string]bool{"help": true, "h": true}
	for _, s := range Settings() {
		if !valid.MatchString(s.Name) || taken[s.Name] {
			t.Errorf("the name %q is invalid or taken", s.Name)
		}
		taken[s.Name] = true
		if link.MatchString(variable(s.Name)) {
			t.Errorf("%s looks like a Kubernetes service variable: choose another name", variable(s.Name))
		}
		if s.Doc == "" || strings.HasSuffix(s.Doc, ".") || s.kind.values == "" {
			t.Errorf("%s needs a Doc without a final period, and a description of its values", s.Name)
		}
		if !strings.Contains(help.String(), "\n  --"+s.Name+"\n") {
			t.Errorf("--help does not list --%s", s.Name)
		}
		if !strings.Contains(docs, "\n| `"+s.Name+"` |") {
			t.Errorf("the docs do not list %s", s.Name)
		}
	}
}
