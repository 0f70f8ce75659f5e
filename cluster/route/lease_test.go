package route

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// A node that no longer hears the leader of bob's shard may have missed that he was unlinked.
func TestSendsNeedALeaderOfTheSendersShard(t *testing.T) {
	for _, to := range []string{"dave", "alice"} { // on this node, and on the other
		s, x := newFakeNode()
		var beat uint64
		sendAfter := func(d time.Duration, leads ...Lead) error {
			for end := s.now.Add(d); s.now.Before(end); s.run(x, HeartbeatEvery) {
				beat++
				x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: beat, Leads: leads}, s.now)
			}
			return x.Tell(to, &nodepb.Send{Origin: &nodepb.Origin{Conn: NewIDPrefix(1, 3).Connection(9), User: "bob"}, To: to})
		}
		alices, bobs := Lead{2, 5}, Lead{4, 5}

		if err := sendAfter(2*SuspectAfter, alices, bobs); err != nil {
			t.Errorf("to %s, with a leader: %v", to, err)
		}
		if err := sendAfter(SuspectAfter, alices); !errors.Is(err, fault.ErrLeaderChanged) {
			t.Errorf("to %s, without one: %v", to, err)
		}
		if err := sendAfter(HeartbeatEvery, alices, bobs); err != nil {
			t.Errorf("to %s, with one again: %v", to, err)
		}
	}
}

func TestNewLeaderKnowsSessions(t *testing.T) {
	newLeader := func() (*fakeNode, *Router) {
		s, x := newFakeNode()
		x.Tick()
		x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, TermsDigest: NewDirectory(4, s.now).TermsDigest()}, s.now)
		return s, x
	}

	s, x := newLeader()
	if s.run(x, LeaseEndsWithin-time.Second); x.KnowsSessions(1) {
		t.Error("while the other node may trust the former leader")
	}
	if s.run(x, time.Second); !x.KnowsSessions(1) {
		t.Error("not after the other node's lease has ended")
	}

	_, x = newLeader()
	heartbeat, _ := proto.Marshal(&wirepb.Heartbeat{Incarnation: 7, Seq: 2, TermsDigest: x.directory.TermsDigest()})
	if x.Receive(KindHeartbeat, "2", heartbeat); !x.KnowsSessions(1) {
		t.Error("not although the other node knows the term")
	}
}

// A node vouches for its sessions only once they know of a leader change.
func TestTermsAreAnnounced(t *testing.T) {
	s, x := newFakeNode()
	x.Tick()
	if x.directory.Confirm(1, 2, 6, s.now); x.announcedTerms() != 0 {
		t.Error("before the sessions were told")
	}
	if x.Flush(); x.announcedTerms() != x.directory.TermsDigest() {
		t.Error("not after the sessions were told")
	}
}
