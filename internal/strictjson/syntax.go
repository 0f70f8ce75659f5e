package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"unicode/utf8"
)

// SyntaxError says where a text stops being JSON, and why if the mistake is a common one. It
// quotes nothing from the text. It matches ErrSyntax.
type SyntaxError struct {
	Line, Column int // from 1; columns count characters
	Cause        string
	Early        bool // the text ends before its value does
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%v at line %d, column %d: %s", ErrSyntax, e.Line, e.Column, e.Cause)
}

func (e *SyntaxError) Unwrap() error { return ErrSyntax }

// Syntax explains why data is not JSON.
func Syntax(data []byte) *SyntaxError {
	// No JSON text goes on with a zero byte, so the offset is always that of a wrong byte.
	at := len(data)
	var wrong *json.SyntaxError
	if errors.As(json.Unmarshal(append(data[:at:at], 0), new(struct{})), &wrong) {
		at = min(at, max(0, int(wrong.Offset)-1))
	}
	before := data[:at]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return &SyntaxError{
		Line: 1 + bytes.Count(before, []byte("\n")), Column: 1 + utf8.RuneCount(line),
		Cause: cause(before, data[at:]), Early: at == len(data),
	}
}

// mistakes match the text from the first wrong byte on.
var mistakes = []struct {
	text  *regexp.Regexp
	cause string
}{
	{regexp.MustCompile(`^'`), "strings need double quotes"},
	{regexp.MustCompile(`^[“”„‘’]`), "a typographic quote; use \""},
	{regexp.MustCompile(`^\x{feff}`), "a byte order mark"},
	{regexp.MustCompile(`^[\p{Zs}\p{Cf}]`), "an invisible character, such as a no-break space"},
	{regexp.MustCompile(`^(None|True|False|undefined)\b`), "write null, true or false"},
	{regexp.MustCompile(`^(NaN|Infinity)\b`), "JSON has no NaN or Infinity"},
	{regexp.MustCompile(`^(//|/\*|#)`), "JSON has no comments"},
	{regexp.MustCompile("^```"), "a Markdown code fence"},
	{regexp.MustCompile(`^[\n\r\t]`), "a line break or tab in a string must be escaped"},
	{regexp.MustCompile(`^\w+ ?:`), "names need double quotes"},
}

var formBody = regexp.MustCompile(`^(\w+=|%7B|--)`)

func cause(before, rest []byte) string {
	const near = 32 // bytes that are enough to recognise a mistake
	last := bytes.TrimRight(before, " \t\r\n")
	switch {
	case len(rest) == 0 && len(last) == 0:
		return "it is empty"
	case len(rest) == 0:
		return "it ends too early"
	case len(before) < near && formBody.Match(append(bytes.Clone(before), rest[:min(len(rest), near)]...)):
		return "it looks like form data"
	case bytes.HasSuffix(before, []byte(`\`)):
		return "a backslash must be doubled"
	case bytes.HasSuffix(last, []byte(",")) && (rest[0] == '}' || rest[0] == ']'):
		return "a trailing comma"
	}
	for _, m := range mistakes {
		if m.text.Match(rest[:min(len(rest), near)]) {
			return m.cause
		}
	}
	if json.Valid(before) {
		return "more text follows the value"
	}
	return "an unexpected character"
}
