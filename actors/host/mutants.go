package host

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Bugs put in on purpose, each switched on by a build tag of its name and
// caught by a test (.ci/mutants.txt):
//
//   - mutant_keepstate: states computed on a dropped batch stay.
//   - mutant_lostdeliver: every seventh entry pushed to a session
//     is lost between the actor and the socket.
//   - mutant_applyreads: replay skips what the store seems to have already.
//   - mutant_anyterm: a batch is applied in an entry of any term.

// alreadyStored is the bug of mutant_applyreads: it takes a stored entry as proof
// that the rest of its mutation is stored too.
func (s *Shard) alreadyStored(encoded mailbox.Mutation) bool {
	var m storepb.Mutation
	if err := m.UnmarshalVT(encoded.Bytes()); err != nil {
		return false
	}
	_, ok, err := s.cfg.Store.Get(s.cfg.Space.Key(m.GetUser(), mailbox.Entry, mailbox.U64(m.GetAccept().GetEntry().GetSeq())...))
	return m.GetAccept() != nil && ok && err == nil
}

// losePush is the bug of mutant_lostdeliver.
func (p *batcher) losePush(m proto.Message) bool {
	if _, ok := m.(*nodepb.Push); !ok {
		return false
	}
	p.pushes++
	return p.pushes%7 == 0
}
