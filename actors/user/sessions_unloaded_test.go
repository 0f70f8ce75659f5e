package user

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// stepUnloaded returns the output that an input would have if the user had hibernated and were not
// loaded for it, or nil. Every scenario and property test compares that with the real step.
func stepUnloaded(ctx actor.Context, s *State, in actor.Input) *actor.Output {
	m, isDetach := in.(*nodepb.Detach)
	if !isDetach || !s.Idle() {
		return nil
	}
	if out, ok := detachUnloaded(ctx, s.id, s.Attachments(), m); ok {
		return &out
	}
	return nil
}

// outputText leaves out the header and the summary, which any step may bring up to date.
func outputText(out actor.Output) string {
	var rows []string
	for _, m := range out.Mutations {
		if key := m.GetRow().GetKey(); len(key) == 0 || key[0] != byte(mailbox.Mailbox) && key[0] != byte(mailbox.Summary) {
			rows = append(rows, m.String())
		}
	}
	return fmt.Sprint(rows, out.Effects)
}
