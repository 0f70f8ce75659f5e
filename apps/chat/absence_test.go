package chat

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

func (s *chatSession) publishKeys() {
	s.t.Helper()
	s.until("the device is online", s.settled)
	if err := s.sdk.FlushKeys(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

// Someone takes bob's account over between two steps of alice's program. Her line must not go to the new key.
func TestAKeyThatChangesAtEitherEndOfAWaitGetsNoLine(t *testing.T) {
	for _, when := range []string{"after the refusal", "after the return"} {
		t.Run(when, func(t *testing.T) {
			url, _ := startNode(t)
			bob := newPerson(t, url, "bob").sit()
			defer bob.leave()
			bob.publishKeys()
			alice := newPerson(t, url, "alice").sit()
			defer alice.leave()
			alice.publishKeys()
			safety, err := alice.sdk.Safety(t.Context(), "bob")
			if err != nil || safety.Number == "" {
				t.Fatalf("got %+v, %v", safety, err)
			}
			if err := bob.sdk.Logout(t.Context(), client.LogoutOptions{}); err != nil {
				t.Fatal(err)
			}
			_, refusal := alice.sdk.Send(t.Context(), client.Text("bob", "secret"))

			intruder := newPerson(t, url, "bob")
			intruder.o.register = false
			thief := intruder.sit()
			defer thief.leave()
			thief.publishKeys()
			if _, err := alice.sdk.Send(t.Context(), client.Text("bob", "this finds the new key")); err != nil {
				t.Fatal(err)
			}

			var absent talk.Event = talk.Absent{Conversation: "bob", Number: safety.Number}
			returned := talk.Returned{Conversation: "bob", Number: safety.Number}
			if when == "after the refusal" {
				absent = alice.absenceOf(t.Context(), &client.Settled{To: client.With("bob"), Err: refusal})
				returned = *lookUpAbsent(t.Context(), alice.sdk, "bob", nil)
			}
			alice.model.Step(talk.Queued{Conversation: "bob", ID: "01935b3e-7c1a-7000-8000-5a3f1c9d2e41", Text: "secret", At: time.Now()})
			alice.take(update{event: absent})
			alice.take(update{event: returned})
			alice.until("the line has a result", alice.settled)
			if lines := alice.model.Conversation("bob").Pending; len(lines) != 1 || lines[0].Why != talk.ResetRefusal("bob") {
				t.Errorf("the line was not refused: %+v", lines)
			}
		})
	}
}
