package actor

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

// Listed is the input for a session that the shard's roll call has found. It may be repeated.
type Listed struct{ Attachment Attachment }

// Traits implements Input.
func (Listed) Traits() nodepb.Traits {
	return nodepb.Traits{Essential: true, Brief: true, ChangesAttachments: true}
}

// Offline is a held input that stands for the end of the actor's last known session.
type Offline struct {
	LastSeen uint64 // Unix milliseconds
}

// Traits implements Input.
func (Offline) Traits() nodepb.Traits { return nodepb.Traits{Essential: true, Brief: true} }

// Hold gives an input to the same actor once Context.RollCall is 0. The input must be essential. It is lost if the term ends.
type Hold struct{ Input Input }

func (Hold) effect() {}
