package bridge

import (
	"errors"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// An edit may replace a custom message whole. Its text is where a text edit has it.
func TestEditsKeepTheirFields(t *testing.T) {
	for want, edit := range map[string]editContent{
		`{"edit":{"text":"sold"}}`: {Text: "sold"},
		`{"edit":{"text":"sold","custom":{"type":"offer","data":{"open":false},"text":"sold"}}}`: {"sold", "offer", `{"open":false}`},
	} {
		kind, payload, err := payloadOf(edit, "target")
		if err != nil || string(payload) != want || contentOf(kind, payload) != edit {
			t.Errorf("%v gives %s, read as %v: %v", edit, payload, contentOf(kind, payload), err)
		}
	}
	if _, _, err := payloadOf(editContent{Text: "sold", Data: "{}"}, "target"); !errors.Is(err, client.ErrBadContent) {
		t.Errorf("data without a type: %v", err)
	}
}
