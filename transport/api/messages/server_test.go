package messages

import (
	"strings"
	"testing"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// A retry across an upgrade must get the same id.
func TestDerivedMessageIDNeverChanges(t *testing.T) {
	to := &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: "alice"}}
	if got := derivedMessageID("bot", to, "order-1"); got != "d0c01b7f-78f7-8db3-ae30-9380f090d1d6" {
		t.Errorf("got %s", got)
	}
}

func TestParseSendAs(t *testing.T) {
	for body, want := range map[string]string{
		`{"from":"bot","to":{"user":"bob"},"payload":"aGk"}`:        "bot bob hi",
		`{"to":{"user":"bob"}, "payload":"aGk", "fr\u006fm":"bot"}`: "bot bob hi",
		`{"from":null}`:             "  ",
		`{"from":{"user":"bot"}}`:   "from: must be a string",
		`{"from":"a","from":"b"}`:   "from: is given twice",
		`{"from":"bot","text":"x"}`: "text: unknown field",
		`[]`:                        "body: must be a JSON object",
	} {
		var from string
		s := new(clientpb.Send)
		got := parseFrom([]byte(body), &from, s).GetMessage()
		if got == "" {
			got = from + " " + s.GetTo().GetUser() + " " + string(s.GetPayload())
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}
