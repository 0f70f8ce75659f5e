package user

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The count of strangers is stored, has each of them once, and ends when its refusal says.
func TestStrangersAreCountedByDay(t *testing.T) {
	p := newPair(t)
	count := func(peer string, keys, fits bool) uint32 {
		t.Helper()
		p.reload("alice", nil)
		m := &nodepb.CountStranger{Peer: peer, Keys: keys, Limit: 2, NewLimit: 1}
		f := p.submit("alice", &nodepb.Ask{Body: &nodepb.Ask_CountStranger{CountStranger: m}}).GetFault()
		if (f == nil) != fits || f.GetRetryable() {
			t.Fatalf("%s: %v", peer, f)
		}
		return f.GetRetryAfterMs()
	}
	count("a", false, true)
	count("a", false, true)
	count("b", true, true)
	p.now += uint64(count("b", false, false))
	count("b", false, true)

	p.now += dayMillis
	count("c", false, true)
	count("d", false, true)
	count("e", false, false)
}
