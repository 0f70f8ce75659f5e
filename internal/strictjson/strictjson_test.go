package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestObject(t *testing.T) {
	for _, c := range []struct {
		in, want string // want: names joined, or the error
	}{
		{`{}`, ""},
		{` {"a":1, "b":{"a":2}} `, "a b"},
		{`{"a":1}{"b":2}`, "not valid JSON at line 1, column 8: more text follows the value"},
		{`{"a":1} x`, "not valid JSON at line 1, column 9: more text follows the value"},
		{`{"a":1,}`, "not valid JSON at line 1, column 8: a trailing comma"},
		{``, "not valid JSON at line 1, column 1: it is empty"},
		{"{\r\n \"é\": None}", "not valid JSON at line 2, column 7: write null, true or false"},
		{`{"a":1`, "not valid JSON at line 1, column 7: it ends too early"},
		{`{'a': 1}`, "not valid JSON at line 1, column 2: strings need double quotes"},
		{`{a:1}`, "not valid JSON at line 1, column 2: names need double quotes"},
		{`{“a”:1}`, `not valid JSON at line 1, column 2: a typographic quote; use "`},
		{"{\"a\":\u00a01}", "not valid JSON at line 1, column 6: an invisible character, such as a no-break space"},
		{"\ufeff{}", "not valid JSON at line 1, column 1: a byte order mark"},
		{`{"a":NaN}`, "not valid JSON at line 1, column 6: JSON has no NaN or Infinity"},
		{`{"a":1 // one`, "not valid JSON at line 1, column 8: JSON has no comments"},
		{"{\"a\":\"x\ny\"}", "not valid JSON at line 1, column 8: a line break or tab in a string must be escaped"},
		{`{"a":"C:\Users"}`, "not valid JSON at line 1, column 10: a backslash must be doubled"},
		{`name=bob&password=x`, "not valid JSON at line 1, column 2: it looks like form data"},
		{"```json\n{}\n```", "not valid JSON at line 1, column 1: a Markdown code fence"},
		{`{"a" 1}`, "not valid JSON at line 1, column 6: an unexpected character"},
		{`[1]`, ErrObject.Error()},
		{`"x"`, ErrObject.Error()},
		{`null`, ErrObject.Error()},
		{`{"a":1,"a":1}`, "a: is given twice"},
		{`{"a":1,"\u0061":1}`, "a: is given twice"},
		{"{\"a\":\"\xff\"}", "a: is not valid UTF-8"},
		{"{\"\xff\":1}", "a field's name: is not valid UTF-8"},
		{"{\"a\":{\"b\":\"\xff\"}}", "a"},
		{`{"a":"\ud800","b":{"c":1,"c":2}}`, "a b"},
		{`{"\ud800":1}`, "a field's name: " + ErrSurrogate.Error()},
		{`{"a b":1,"a b":1}`, `"a b": is given twice`},
	} {
		members, err := Object([]byte(c.in))
		got := ""
		for i, m := range members {
			if i > 0 {
				got += " "
			}
			got += m.Name
		}
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("Object(%q) = %q, want %q", c.in, got, c.want)
		}
	}
}

func TestObjectErrorsAreTyped(t *testing.T) {
	_, err := Object([]byte(`{"a":1,"a":2}`))
	var field *FieldError
	if !errors.As(err, &field) || field.Field != "a" {
		t.Errorf("%#v is not a FieldError for a", err)
	}
}

func TestDepth(t *testing.T) {
	for _, c := range []struct {
		in   string
		want int
	}{
		{``, 0},
		{`1`, 0},
		{`{}`, 1},
		{`[[{}],[]]`, 3},
		{`"[[[["`, 0},
		{`["\"[[[", "\\"]`, 1},
		{strings.Repeat("[", 1<<20), 10_000},
		{`"\`, 0},
	} {
		if got := Depth([]byte(c.in)); got != c.want {
			t.Errorf("Depth(%.20q) = %d, want %d", c.in, got, c.want)
		}
	}
}

func TestShown(t *testing.T) {
	if got := Shown(strings.Repeat("x", 1000)); len(got) > 80 {
		t.Errorf("%d bytes are repeated of a long name", len(got))
	}
	if got := Shown("a\nb\x1b"); got != `"a\nb\x1b"` {
		t.Errorf("control bytes get through: %s", got)
	}
}

// FuzzObject compares with encoding/json, which is more lenient. Input that it accepts and this
// package refuses has a duplicate name, is not an object, or is not UTF-8.
func FuzzObject(f *testing.F) {
	f.Add([]byte(`{"a":1,"b":[{"c":"\ud800"}]}`))
	f.Add([]byte("{\"\xff\":{}}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var theirs map[string]json.RawMessage
		lenient := json.Unmarshal(data, &theirs)
		members, err := Object(data)
		var field *FieldError
		switch {
		case err == nil:
		case errors.As(err, &field), errors.Is(err, ErrObject):
			if len(err.Error()) > 200 {
				t.Fatalf("%d bytes of error", len(err.Error()))
			}
			return
		case !errors.Is(err, ErrSyntax) || json.Valid(data):
			t.Fatalf("%q: %v", data, err)
		default:
			return
		}
		if lenient != nil || len(theirs) != len(members) {
			t.Fatalf("%q: %d members, encoding/json has %d (%v)", data, len(members), len(theirs), lenient)
		}
		for _, m := range members {
			if len(m.Value) == 0 || !bytes.Equal(bytes.TrimSpace(theirs[m.Name]), bytes.TrimSpace(m.Value)) {
				t.Fatalf("%q is %q, encoding/json has %q", m.Name, m.Value, theirs[m.Name])
			}
		}
		if got := Depth(data); got != nesting(t, data) {
			t.Fatalf("%q is %d deep, not %d", data, nesting(t, data), got)
		}
	})
}

// nesting returns the depth of a valid document.
func nesting(t *testing.T, data []byte) (most int) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	for depth := 0; ; {
		token, err := d.Token()
		if err == io.EOF {
			return most
		}
		if err != nil {
			t.Fatal(err)
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
			most = max(most, depth)
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
	}
}

// The number of members is bounded, because checking every name of a huge object would cost more
// than any caller needs.
func TestMembersAreBounded(t *testing.T) {
	object := func(n int) []byte {
		text := "{"
		for i := range n {
			text += fmt.Sprintf(`"k%d":1,`, i)
		}
		return []byte(strings.TrimSuffix(text, ",") + "}")
	}
	if m, err := Object(object(Members)); err != nil || len(m) != Members {
		t.Errorf("%d members, %v", len(m), err)
	}
	if m, err := Object(object(Members + 1)); !errors.Is(err, ErrMembers) || len(m) != Members {
		t.Errorf("one more: %d members, %v", len(m), err)
	}
}
