package host

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func TestUnwatchActivatesNoActor(t *testing.T) {
	w := newTalk(t)
	s := w.shards[shardOf("bob2")]
	w.tell("bob2", &nodepb.Watch{Origin: w.alice})
	w.settle()
	if !s.actors.hibernate(s.actors.slots[s.actors.records.At(s.actors.records.Find("bob2")).Slot]) || !s.presence.Watches("bob2", w.alice.GetConn()) {
		t.Fatal("Bob is not watched while hibernated")
	}
	w.tell("bob2", &nodepb.Unwatch{Origin: w.alice})
	w.settle()
	if s.actors.records.At(s.actors.records.Find("bob2")).Slot != 0 || s.presence.Watches("bob2", w.alice.GetConn()) {
		t.Error("Bob was activated, or is still watched")
	}
}
