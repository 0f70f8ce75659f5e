package review

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The store has a rewrite's id, so only the original may open it. That may be in payloads alone.
func TestOnlyTheOriginalOpensARewrite(t *testing.T) {
	for name, send := range map[string]func(string) *nodepb.Send{
		"payload": func(text string) *nodepb.Send { return &nodepb.Send{Payload: []byte(text)} },
		"payloads": func(text string) *nodepb.Send {
			return &nodepb.Send{Payloads: []*nodepb.TargetPayload{{Payload: []byte(text)}}}
		},
	} {
		first := send("original")
		(&Verdict{Payload: []byte("new")}).Apply(Secret{1}, first)
		for guess, want := range map[string]string{"original": "new", "": "", "other": ""} {
			if got := (*Verdict)(nil).Rewritten(Secret{1}, send(guess), &nodepb.Sent{Duplicate: true, Rewrite: first.GetRewrite()}); string(got) != want {
				t.Errorf("%s: %q opens %q", name, guess, got)
			}
		}
	}
}

// No copy outlives a disappearing message, or is sealed with nothing. A duplicate gets the hook's new answer.
func TestSomeRewritesAreNotKept(t *testing.T) {
	for name, m := range map[string]*nodepb.Send{"disappearing": {Payload: []byte("1234"), Ttl: 60_000}, "empty": {}} {
		v := &Verdict{Payload: []byte("new")}
		if v.Apply(Secret{1}, m); m.GetRewrite() != nil {
			t.Errorf("%s: the rewrite is kept", name)
		}
		another := Secret{1}.seal(nil, []byte("an earlier send in the same row"), []byte("old"))
		if got := v.Rewritten(Secret{1}, m, &nodepb.Sent{Duplicate: true, Rewrite: another}); string(got) != "new" {
			t.Errorf("%s: a duplicate gets %q", name, got)
		}
	}
}

// Once the sender's device is erased, not even the original opens what the recipient keeps.
func TestARewriteNeedsItsDevicesSecret(t *testing.T) {
	for _, secret := range []Secret{{1}, {}} {
		m := &nodepb.Send{Payload: []byte("1234")}
		(&Verdict{Payload: []byte("****")}).Apply(secret, m)
		if got := (Secret{}).open(nil, []byte("1234"), m.GetRewrite()); got != nil {
			t.Errorf("sealed with %v, a guess opens %q", secret, got)
		}
	}
}
