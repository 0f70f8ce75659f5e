package session

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The actor waits only for a device that can be back in time. A lone node would stop before the wait ends.
func TestGoAwayTellsTheActorOfARedirect(t *testing.T) {
	for _, c := range []struct {
		wait         time.Duration
		hasOtherNode bool
		redirected   bool
	}{{0, true, true}, {limits.RedirectWait, true, false}, {time.Second, false, false}} {
		s := newScene(t, nil)
		s.attach()
		s.g.GoAway(7, c.wait, nil, c.hasOtherNode)
		s.g.Closed(7)
		if m, ok := s.told[len(s.told)-1].(*nodepb.Detach); !ok || m.GetMoving() != c.redirected {
			t.Errorf("%+v: the actor is told %v", c, s.told)
		}
	}
}
