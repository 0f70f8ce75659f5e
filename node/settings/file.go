package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// maxFile bounds a configuration file, in bytes.
const maxFile = 256 << 10

// readFile reads the configuration file that the setting names.
func readFile(config given, settings []Setting) ([]given, Faults) {
	data, err := load(config.texts[0])
	if err != nil {
		return nil, Faults{{Settings: []string{config.setting.Name}, text: fmt.Sprintf("%s: %v", config.where, err)}}
	}
	return parseFile(config.texts[0], data, settings)
}

func load(path string) (data []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return io.ReadAll(io.LimitReader(f, maxFile+1))
}

// maxFaults limits the errors reported for one file.
const maxFaults = 100

// fileReader turns the nodes of a file into values.
type fileReader struct {
	path     string
	table    map[string]Setting
	names    []string
	seen     map[string]int // line
	settings []given
	faults   Faults
}

// parseFile checks the file's structure and returns its values as text. loader.take checks the
// values.
func parseFile(path string, data []byte, settings []Setting) ([]given, Faults) {
	if strings.ContainsFunc(path, unicode.IsControl) || !utf8.ValidString(path) {
		path = strconv.Quote(path) // the path appears in comments of the printed YAML
	}
	r := fileReader{path: path, table: byName(settings), seen: map[string]int{}}
	for _, s := range settings {
		if !s.notInFile {
			r.names = append(r.names, s.Name)
		}
	}
	if root := r.document(data); root != nil {
		r.mapping(root)
	}
	return r.settings, r.faults
}

// fault records an error at a line; line 0 means the whole file.
func (r *fileReader) fault(line int, setting, format string, args ...any) {
	f := LoadFault{line: line, text: r.at(line) + ": " + fmt.Sprintf(format, args...)}
	if setting != "" {
		f.Settings = []string{setting}
	}
	r.faults = append(r.faults, f)
}

func (r *fileReader) at(line int) string {
	if line == 0 {
		return r.path
	}
	return r.path + ":" + strconv.Itoa(line)
}

// document returns the file's mapping, or nil if the file sets nothing.
func (r *fileReader) document(data []byte) *yaml.Node {
	if len(data) > maxFile {
		r.fault(0, "", "is larger than %s", size[int]().format(maxFile))
		return nil
	}
	data, err := plaintext.Decode(data)
	switch {
	case err != nil:
		r.fault(0, "", "%v", err)
		return nil
	case len(bytes.TrimSpace(data)) == 0:
		r.fault(0, "", "is empty")
		return nil
	case !utf8.Valid(data):
		r.fault(lineOf(data, func(c rune, n int) bool { return c == utf8.RuneError && n == 1 }), "", "is not UTF-8")
		return nil
	case bytes.ContainsFunc(data, isControl):
		r.fault(lineOf(data, func(c rune, _ int) bool { return isControl(c) }), "", "contains a control character")
		return nil
	}
	// With CRLF, the library gives a comment to the entry above it.
	in := yaml.NewDecoder(bytes.NewReader(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))))
	var doc, more yaml.Node
	if err := in.Decode(&doc); errors.Is(err, io.EOF) {
		return nil // nothing but comments
	} else if err != nil {
		r.syntax(data, err)
		return nil
	}
	if err := in.Decode(&more); err == nil {
		r.fault(more.Line, "", "a second YAML document starts here; only one is allowed")
	} else if !errors.Is(err, io.EOF) {
		r.syntax(data, err)
	}
	root := doc.Content[0]
	if root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
		return nil
	}
	if root.Kind != yaml.MappingNode && !r.mistyped(data) {
		r.fault(root.Line, "", "expected settings such as listen: 127.0.0.1:8080, found %s", kindOf(root))
	}
	if root.Kind != yaml.MappingNode {
		return nil
	}
	return root
}

// isControl reports whether c is a control character other than white space.
func isControl(c rune) bool { return unicode.IsControl(c) && !strings.ContainsRune("\t\n\r\u0085", c) }

// lineOf returns the line of the first character that matches; n is its length in bytes.
func lineOf(data []byte, wanted func(c rune, n int) bool) int {
	for i := 0; i < len(data); {
		c, n := utf8.DecodeRune(data[i:])
		if wanted(c, n) {
			return 1 + bytes.Count(data[:i], []byte("\n"))
		}
		i += n
	}
	return 0
}

var syntaxLine = regexp.MustCompile(`^yaml: line (\d+): (?s:(.*))`)

// mistakes are the common causes of a parser error, for which the parser often blames another line.
var mistakes = []struct {
	line  *regexp.Regexp
	cause string
}{
	{regexp.MustCompile("(?m)^```"), "remove the Markdown code fence"},
	{regexp.MustCompile(`(?m)^[ ]*\t[ \t]*\S`), "the line starts with a tab; indent YAML with spaces"},
	{regexp.MustCompile(`(?m)^([\w-]+:| *-?)[\x{a0}\x{202f}\x{3000}]`), "the line has a no-break or wide space; use a plain one"},
	{regexp.MustCompile(`(?m)^[\w-]+(:\S| ?=|：)`), "write name: value, with a colon and a space"},
	{regexp.MustCompile(`(?m)^([\w-]+:| *-) +(\[?\*|%|\[[\da-fA-F:]+\]:)`), "a value that starts with *, % or [ needs quotes"},
	{regexp.MustCompile(`(?m)^[\w-]+: +"[A-Za-z]:\\[^\\]`), "a backslash in double quotes is an escape; use single quotes"},
}

// mistyped records the first of the mistakes that the file has.
func (r *fileReader) mistyped(data []byte) bool {
	for _, m := range mistakes {
		if at := m.line.FindIndex(data); at != nil {
			r.fault(1+bytes.Count(data[:at[0]], []byte("\n")), "", "%s", m.cause)
			return true
		}
	}
	return false
}

// syntax records a parser error, or its likely cause.
func (r *fileReader) syntax(data []byte, err error) {
	line, text := 1, strings.TrimPrefix(err.Error(), "yaml: ") // the parser gives no number for line 1
	if m := syntaxLine.FindStringSubmatch(err.Error()); m != nil {
		line, _ = strconv.Atoi(m[1])
		text = m[2]
	}
	if !r.mistyped(data) {
		r.fault(line, "", "invalid YAML: %s", text)
	}
}

// mapping reads every entry of the file.
func (r *fileReader) mapping(root *yaml.Node) {
	r.plain(root, "")
	for i := 0; i+1 < len(root.Content); i += 2 {
		if len(r.faults) >= maxFaults {
			r.fault(root.Content[i].Line, "", "stopped reading after %d errors", len(r.faults))
			return
		}
		r.entry(root.Content[i], root.Content[i+1])
	}
}

func (r *fileReader) entry(key, value *yaml.Node) {
	if key.Kind != yaml.ScalarNode {
		r.fault(key.Line, "", "expected a setting name, found %s", kindOf(key))
		return
	}
	if !r.plain(key, "") {
		return
	}
	s, known := r.table[key.Value]
	switch before := r.seen[key.Value]; {
	case !known:
		r.fault(key.Line, "", "%s", unknown("unknown setting", key.Value, r.names))
		return
	case s.notInFile:
		r.fault(key.Line, s.Name, "%s: cannot be set in a file; use --%s or %s", s.Name, s.Name, s.Variable())
		return
	case before != 0:
		r.fault(key.Line, s.Name, "%s: already set on line %d", key.Value, before)
		return
	}
	r.seen[key.Value] = key.Line
	texts, ok := r.texts(s, key.Value, value)
	if ok {
		r.settings = append(r.settings, given{s, texts, where{key.Value, r.at(key.Line), key.Line, marksDefault(key.HeadComment)}})
	}
}

// texts returns one text for a scalar and any number for a list.
func (r *fileReader) texts(s Setting, key string, value *yaml.Node) ([]string, bool) {
	if !s.kind.list {
		text, ok := r.text(s, key, value, "one value")
		return []string{text}, ok
	}
	if !r.plain(value, s.Name) {
		return nil, false
	}
	if value.Kind == yaml.ScalarNode && value.Tag != "!!null" {
		return split(value.Value), true
	}
	if value.Kind != yaml.SequenceNode {
		r.fault(value.Line, s.Name, "%s: expected a list such as [a, b], found %s", key, kindOf(value))
		return nil, false
	}
	texts, all := []string{}, true
	for _, item := range value.Content {
		text, ok := r.text(s, key, item, "a list item")
		texts, all = append(texts, text), all && ok
	}
	return texts, all
}

func (r *fileReader) text(s Setting, key string, n *yaml.Node, wanted string) (string, bool) {
	switch {
	case !r.plain(n, s.Name):
		return "", false
	case n.Kind != yaml.ScalarNode:
		r.fault(n.Line, s.Name, "%s: expected %s, found %s", key, wanted, kindOf(n))
		return "", false
	case n.Tag == "!!null":
		r.fault(n.Line, s.Name, `%s: has no value; remove the line to use the default, or write "" for an empty value`, key)
		return "", false
	}
	return n.Value, true
}

// plain rejects YAML features that settings do not need.
func (r *fileReader) plain(n *yaml.Node, setting string) bool {
	about := ""
	if setting != "" {
		about = setting + ": "
	}
	switch {
	case n.Kind == yaml.AliasNode || n.Anchor != "":
		r.fault(n.Line, setting, "%sanchors and aliases (& and *) are not supported; quote the value to use it literally", about)
	case n.Style&yaml.TaggedStyle != 0:
		r.fault(n.Line, setting, "%stags (!) are not supported; quote the value to use it literally", about)
	default:
		return true
	}
	return false
}

// kindOf describes a YAML node in an error message.
func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	case yaml.AliasNode:
		return "an alias"
	default:
		if n.Tag == "!!null" {
			return "nothing"
		}
		return "the single value " + show(n.Value)
	}
}
