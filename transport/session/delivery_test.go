package session

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The device gets what comes before an entry of an unknown kind, and nothing
// after it, so no ack can delete that entry.
func TestUnknownEntryClosesTheSession(t *testing.T) {
	unknown := &storepb.Entry{Seq: 2}
	for name, deliver := range map[string]func(*scene){
		"pushed": func(s *scene) {
			s.attach()
			s.reply(push(t, 0, 1))
			s.reply(&nodepb.Push{Session: 5, Previous: 1, Entry: unknown})
			s.reply(push(t, 2, 3))
		},
		"in a page": func(s *scene) {
			s.open()
			s.write(`{"hello":{"token":"good"}}`)
			s.reply(&nodepb.Attached{Session: 5, LastSeq: 3})
			s.trace = nil
			s.reply(&nodepb.Page{Session: 5, End: true, Entries: []*storepb.Entry{push(t, 0, 1).GetEntry(), unknown, push(t, 2, 3).GetEntry()}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, nil)
			deliver(s)
			s.write(`{"ack":{"seq":"3"}}`)
			s.expect(`< {"deliver":{"seq":"1"…`, "close 1013 this node is too old…")
			if written := s.g.table.find(7).written; written != 1 {
				t.Errorf("written is %d", written)
			}
		})
	}
}

// A client that parses each WebSocket message as one frame gets through the start of an empty session.
func TestWelcomeIsNotJoinedWithDrained(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"hello":{"token":"good"}}`)
	s.expect("admit…", "alice: attach…")
	s.g.Deliver(7, &nodepb.Attached{Session: 5})
	s.g.Deliver(7, &nodepb.Page{Session: 5, End: true})
	s.expect("alice: pull after 0", `< {"welcome"…`)
	s.g.Flush()
	s.expect(`< {"drained"…`)
}
