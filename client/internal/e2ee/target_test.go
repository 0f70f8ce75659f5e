package e2ee

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// The server learns the target of a group's deletion anyway. It must learn no other in this way.
func TestOnlyAGroupsDeletionShowsItsTarget(t *testing.T) {
	m := newModerated(t)
	group, direct := Conversation{Group: "g_1"}, Conversation{User: "bob"}
	for _, c := range []struct {
		to      Conversation
		kind    int32
		payload string
		want    bool
	}{
		{group, KindControl, deletion, true},
		{group, KindControl, `{"reaction":{}}`, false},
		{group, 1, deletion, false},
		{direct, KindControl, deletion, false},
	} {
		target := uuid.New()
		m.alice.outbox = append(m.alice.outbox, Outgoing{ID: uuid.NewString(), To: c.to, Kind: c.kind, ReplyTo: target.String(), Payload: []byte(c.payload)})
		m.bob.items = nil
		m.run()
		m.bob.expect("encrypted " + c.payload)
		if seen := bytes.Contains(m.seen.Bytes(), target[:]); seen != c.want {
			t.Errorf("%+v: the server saw the target: %t", c, seen)
		}
	}
}

// The server can alter the target that it sees, but that must not make a device delete another message.
func TestAnAlteredTargetDeletesNothingElse(t *testing.T) {
	m := newModerated(t)
	old, other := uuid.MustParse(m.old), uuid.MustParse(m.other)
	m.bob.offline = true
	m.alice.postInGroup(KindControl, deletion, m.old)
	in := &m.bob.mailbox[len(m.bob.mailbox)-1]
	in.Payload = bytes.Replace(in.Payload, old[:], other[:], 1)
	m.demote("alice")
	m.repair(m.alice)
	m.expectDeletions(1)
}

// A waiting entry has whatever payload the server chose.
func TestNamesTarget(t *testing.T) {
	id := uuid.New()
	payload := envelope(typeMegolm, make([]byte, sessionIDSize), []byte(targetPrefix), id[:])
	for _, spelling := range []string{id.String(), strings.ToUpper(canonicalID(id.String()))} {
		if !namesTarget(payload, spelling) {
			t.Errorf("%s is not named", spelling)
		}
	}
	for n := range payload {
		if namesTarget(payload[:n], id.String()) {
			t.Errorf("the first %d bytes name the target", n)
		}
	}
}
