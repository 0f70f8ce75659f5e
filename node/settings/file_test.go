package settings

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// refused lists invalid files and their error messages.
var refused = []struct{ name, file, want string }{
	{"empty", "", "f: is empty"},
	{"blank", " \n\t\n", "f: is empty"},
	{"a list", "- a\n- b", "f:1: expected settings such as listen: 127.0.0.1:8080, found a list"},
	{"a text", "\nlisten", `f:2: expected settings such as listen: 127.0.0.1:8080, found the single value "listen"`},
	{"two documents", "shards: 1\n---\nshards: 2", "f:2: a second YAML document starts here; only one is allowed"},
	{"a broken second document", "shards: 1\n---\n{", "f:3: invalid YAML: did not find expected node content"},
	{"a tab", "shards: 1\ncors-origin:\n\t- https://a", "f:3: the line starts with a tab; indent YAML with spaces"},
	{"not YAML", "shards: [1\nlisten: 2", "f:1: invalid YAML: did not find expected ',' or ']'"},
	{"not UTF-8", "shards: 1\nlisten: \"\xff\"", "f:2: is not UTF-8"},
	{"UTF-16 without a mark", "s\x00h\x00", "f: " + plaintext.ErrBinary.Error()},
	{"a no-break space", "shards: 1\ndata:\u00a0d\nzone: a", "f:2: the line has a no-break or wide space; use a plain one"},
	{"a code fence", "```yaml\nshards: 1\n```", "f:1: remove the Markdown code fence"},
	{"an equals sign", "data=d\nzone=a", "f:1: write name: value, with a colon and a space"},
	{"no space", "shards: 1\ndata:d\nzone: a", "f:2: write name: value, with a colon and a space"},
	{"IPv6", "shards: 1\nlisten: [::1]:8080", "f:2: a value that starts with *, % or [ needs quotes"},
	{"a Windows path", `data: "C:\Users\ann"`, "f:1: a backslash in double quotes is an escape; use single quotes"},
	{"control characters", "listen: a\x01b\n", "f:1: contains a control character"},
	{"too large", "# " + strings.Repeat("x", maxFile), "f: is larger than 256KiB"},
	{"set twice", "shards: 1\nlisten: :1\nshards: 2", "f:3: shards: already set on line 1"},
	{"null", "listen:", `f:1: listen: has no value; remove the line to use the default, or write "" for an empty value`},
	{"tilde", "listen: ~", `f:1: listen: has no value; remove the line to use the default, or write "" for an empty value`},
	{"null in a list", "cors-origin: [~]", `f:1: cors-origin: has no value; remove the line to use the default, or write "" for an empty value`},
	{"a mapping for a text", "\nlisten: {a: b}", "f:2: listen: expected one value, found a mapping"},
	{"a mapping for a list", "cors-origin: {a: b}", "f:1: cors-origin: expected a list such as [a, b], found a mapping"},
	{"a list in a list", "cors-origin: [[a]]", "f:1: cors-origin: expected a list item, found a list"},
	{"a list for a key", "[a]: b", "f:1: expected a setting name, found a list"},
	{"an anchor", "listen: &a :1\nadmin: *a", "f:1: listen: anchors and aliases (& and *) are not supported; quote the value to use it literally\nf:2: admin: anchors and aliases (& and *) are not supported; quote the value to use it literally"},
	{"a merge", "<<: {shards: 1}", "f:1: unknown setting <<"},
	{"a star that was meant", "cors-origin: [*]", "f:1: a value that starts with *, % or [ needs quotes"},
	{"a tag", "listen: !!binary OjE=", "f:1: listen: tags (!) are not supported; quote the value to use it literally"},
	{"nested settings", "tls:\n  cert: a", "f:1: unknown setting tls"},
	{"spelled as a flag", "--shards: 3", "f:1: unknown setting --shards; did you mean shards?"},
	{"spelled as a variable", "ROOKERY_SHARDS: 3", "f:1: unknown setting ROOKERY_SHARDS; did you mean shards?"},
	{"itself", "config: a", "f:1: config: cannot be set in a file; use --config or ROOKERY_CONFIG"},
}

// Common mistakes get a helpful message with the line number.
func TestFilesThatAreRefused(t *testing.T) {
	for _, c := range refused {
		t.Run(c.name, func(t *testing.T) {
			_, faults := parseFile("f", []byte(c.file), Settings())
			var got []string
			for _, f := range faults {
				got = append(got, f.Error())
			}
			if strings.Join(got, "\n") != c.want {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), c.want)
			}
		})
	}
}

func TestFilesThatSetNothing(t *testing.T) {
	for _, file := range []string{"# nothing yet\n", "---\n# nothing\n", "{}", "---\n...\n", "\xef\xbb\xbf# marked\n"} {
		if values, faults := parseFile("f", []byte(file), Settings()); len(values)+len(faults) > 0 {
			t.Errorf("%q gives %v, %v", file, values, faults)
		}
	}
}

// The file size limit bounds the time and memory that a malicious file can cost.
func TestMaliciousFiles(t *testing.T) {
	bomb := "a0: &a0 [x,x,x,x,x,x,x,x,x]\n"
	for i := 1; i < 30; i++ {
		bomb += fmt.Sprintf("a%d: &a%d [%s]\n", i, i, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*a%d,", i-1), 9), ","))
	}
	for name, file := range map[string]string{
		"aliases of aliases": bomb,
		"deep lists":         strings.Repeat("[", maxFile),
		"deep mappings":      strings.Repeat("{a: ", maxFile/4),
		"deep blocks":        strings.Repeat("- ", maxFile/2),
		"many keys":          strings.Repeat("a: 1\n", maxFile/5),
		"long keys":          strings.Repeat("k", maxFile-3) + ": 1",
		"comments":           "shards: 1\n" + strings.Repeat("#\n", maxFile/2-8),
		"comments between":   strings.Repeat("#\nshards: 1\n", maxFile/12),
	} {
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			_, faults := parseFile("f", []byte(file), Settings())
			if took := time.Since(began); took > 20*time.Second {
				t.Errorf("took %v", took)
			}
			if len(faults) == 0 {
				if name != "comments" {
					t.Error("the file is accepted")
				}
			}
			if text := faults.Error(); len(text) > 64<<10 {
				t.Errorf("the report has %d bytes", len(text))
			}
		})
	}
}

// The reader never panics, and every setting that it accepts has the value that the file gives.
func FuzzFile(f *testing.F) {
	for _, c := range refused {
		if len(c.file) < 100 { // minimising long inputs takes minutes
			f.Add([]byte(c.file))
		}
	}
	for _, seed := range []string{
		"shards: 1", "cors-origin: [https://a, 'http://b', \"*\"] # c", "? data\n: b", "data: |\n  a\n  b", "data: >-\n  a\n  b", "a\tb: c",
		"# none", "tls-cert: 'it''s'\ntls-key: \"\\u2028\"", "time-to-live: 1.5d\nrate-sends: 1e3/7\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		values, faults := parseFile("f", data, Settings())
		for _, fault := range faults {
			if !strings.HasPrefix(fault.Error(), "f:") {
				t.Errorf("%q gives no position", fault.Error())
			}
		}
		lines := bytes.Count(data, []byte("\n")) + bytes.Count(data, []byte("\r")) + 2
		seen := map[string]bool{}
		for _, v := range values {
			if seen[v.setting.Name] {
				t.Errorf("%s is accepted twice", v.setting.Name)
			}
			seen[v.setting.Name] = true
			if v.where.line < 1 || v.where.line > lines {
				t.Errorf("%s is on line %d of %d", v.setting.Name, v.where.line, lines)
			}
			if !v.setting.kind.list && len(v.texts) != 1 {
				t.Errorf("%s has %d values", v.setting.Name, len(v.texts))
			}
		}
		// Loading the whole configuration must not panic either, and an accepted one prints as a
		// file that reproduces it.
		path := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if e, err := Load([]string{"--config", path}, nil); err == nil {
			readsBack(t, e)
		}
	})
}
