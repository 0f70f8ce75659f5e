package session

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// pulled says whether a page was asked for since the last time.
func (s *scene) pulled() (is bool) {
	for _, m := range s.told {
		if _, ok := m.(*nodepb.Pull); ok {
			is = true
		}
	}
	s.told, s.trace = nil, nil
	return is
}

// comeForBacklog begins the next session, for which a page waits, and says whether it gets that.
func (s *scene) comeForBacklog() bool {
	s.g.Closed(7)
	s.open()
	s.say(`{"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5, LastSeq: 1})
	if !s.pulled() {
		return false
	}
	m := &storepb.Message{From: "bob", Peer: "bob", Payload: make([]byte, limits.PageBytes)}
	s.g.Deliver(7, &nodepb.Page{Session: 5, End: true, Entries: []*storepb.Entry{{Seq: 1, Body: &storepb.Entry_Message{Message: m}}}})
	s.g.Flush()
	return true
}

func TestBacklogThatIsNeverAckedWaits(t *testing.T) {
	s := newScene(t, nil)
	for pages := 0; s.comeForBacklog(); pages++ {
		if pages > 20 {
			t.Fatal("it is written as often as it is asked for")
		}
	}
	s.flushFor(time.Second)
	if !s.pulled() {
		t.Error("it does not come after the rest")
	}
}

func TestBacklogComesAtOnce(t *testing.T) {
	for name, between := range map[string]func(*scene){
		"where it is acked":                  func(s *scene) { s.say(`{"ack":{"seq":"1"}}`) },
		"by a link that breaks every second": func(s *scene) { s.now = s.now.Add(time.Second) },
	} {
		s := newScene(t, nil)
		for i := range 30 {
			if !s.comeForBacklog() {
				t.Fatalf("%s: session %d waits", name, i)
			}
			between(s)
		}
	}
}
