package history

import (
	"reflect"
	"testing"

	"github.com/rookery-im/rookery/apps/chat/talk"
)

// The next run must not show the text that the server has replaced.
func TestRewrittenTextIsStored(t *testing.T) {
	want := talk.Settled{Conversation: "bob", ID: "1", Order: 1, Rewritten: &talk.Body{Text: "****"}}
	line, err := encode(want)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decode(line); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}
