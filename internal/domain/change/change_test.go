package change

import (
	"strings"
	"testing"
)

// Each payload is in a form that a JSON encoder or a person really writes.
func TestCheck(t *testing.T) {
	const applies, own = "is a change", "is the application's"
	deep := strings.Repeat(`{"a":`, 40) + "1" + strings.Repeat("}", 40)
	for _, c := range [][2]string{
		{`{"edit":{"text":"a"}}`, applies},
		{`{"edit":{}}`, applies},
		{`{"edit":{"text":"a","editedAt":5},"version":2}`, applies},
		{`{"edit":{"text":"a","custom":null},"delete":null,"text":null,"forwarded":false}`, applies},
		{`{"edit":{"text":"a","custom":{"type":"","data":null,"text":""}}}`, applies},
		{`{"edit":{"custom":{"type":"offer","data":{"Text":[null]}}}}`, applies},
		{"{\r\n\t\"delete\" : { }" + strings.Repeat(" ", 300) + "}\r\n", applies},
		{`{"reaction": {"emoji": "\ud83d\udc4d"}}`, applies},
		{`{"timer":{"seconds":"60"}}`, applies},
		{`{"timer":{"seconds":60.0}}`, applies},

		{``, own},
		{"\xE2\xEE{\"edit\":", own},
		{`edit: the title`, own},
		{`null`, own},
		{`[1]`, own},
		{`{"type":"edit","action":{"delete":true}}`, own},
		{`{"game":7,"timer":30}`, own},
		{`{"custom":{"type":"move"},"edit":null}`, own},

		{`{"edit":{"text":"Withdrawn","custom":{"data":{"state":"closed"}}}}`, "edit.custom.type: must be given"},
		{`{"edit":{"custom":{"type":"offer","data":[]}}}`, "edit.custom.data: must be an object"},
		{`{"edit":{"custom":{"type":"offer","data":"{}"}}}`, "edit.custom.data: must be an object"},
		{`{"edit":{"custom":{"type":"offer","state":"closed"}}}`, "would be ignored; use edit.custom.data"},
		{`{"edit":{"custom":{"type":"offer","data":` + deep + `}}}`, "levels"},
		{`{"edit":{"text":"a","data":{}}}`, "edit.data: would be ignored"},
		{`{"edit":{"body":"a"}}`, "use edit.text or edit.custom"},
		{`{"edit":{"text":5}}`, "edit.text: must be a string"},
		{`{"edit":{"Text":"a"}}`, "lower case"},
		{`{"edit":{"text":"\ud83d"}}`, "not Unicode"},
		{"{\"edit\":{\"text\":\"caf\xe9\"}}", "not Unicode"},
		{`{"edit":{"text":"a"},"custom":{"type":"offer"}}`, "custom: cannot be combined with edit"},
		{`{"edit":{"text":"a"},"delete":{}}`, "edit: cannot be combined with delete"},
		{`{"Edit":{"Text":"a"},"Delete":null}`, `as in {"edit"`},
		{`{"edit":"a"}`, `as in {"edit"`},
		{`{"delete":[]}`, `as in {"delete":{}}`},
		{`{"delete":true}`, `as in {"delete":{}}`},
		{`{"delete":null}`, `as in {"delete":{}}`},
		{`{"\u0064elete":{}}`, "without escapes"},
		{`{"reaction":{"emoji":"` + strings.Repeat("x", 65) + `"}}`, "at most 64 bytes"},
		{`{"timer":60}`, `as in {"timer"`},
		{`{"timer":{"hours":1}}`, "use timer.seconds"},
		{`{"timer":{"seconds":-1}}`, "whole number"},
		{`{"timer":{"seconds":"1h"}}`, "whole number"},
		{`{'edit': {'text': 'a'}}`, "one JSON object"},
		{`{"edit":{"custom":{"type":"a","data":{"n":NaN}}}}`, "syntax error at byte 43"},
		{`{"edit":{"text":"a"},"data":{}}`, "use edit.custom.data"},
		{`{"delete":true,"forwarded":false}`, `as in {"delete":{}}`},
		{"\xFF\xFE" + strings.Join(strings.Split(`{"delete":{}}`, ""), "\x00"), "in UTF-8"},
		{"\ufeff{\"delete\":{}}", "byte order mark"},
		{`"{\"delete\":{}}"`, "one JSON object"},
	} {
		got := own
		if content, err := Check([]byte(c[0])); err != nil {
			got = err.Error()
		} else if content != nil {
			got = applies
		}
		if !strings.Contains(got, c[1]) {
			t.Errorf("%q: %s, want %s", c[0], got, c[1])
		}
	}
}

// No payload passes as an application's own while readers would apply it, or the reverse.
func FuzzCheck(f *testing.F) {
	for _, form := range forms {
		f.Add([]byte(form))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		if c, err := Check(payload); err == nil && (c == nil) != (Read(payload) == nil) {
			t.Errorf("Check gives %v, and Read %v", c, Read(payload))
		}
	})
}
