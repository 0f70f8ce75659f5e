package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/status"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// linkStatus describes the node's links for the status. Only the first loop uses it.
type linkStatus struct {
	routing   *routing
	roundTrip func(node string) time.Duration
}

func (s linkStatus) broken() (down, recovering []uint16) {
	s.routing.hub.With(func(x *route.Router) { down, recovering = x.BrokenLinks() })
	return down, recovering
}

func (s linkStatus) problems() (all []status.Problem) {
	down, _ := s.broken()
	for _, number := range down {
		m, _ := s.routing.view().Member(number)
		all = append(all, status.Problem{
			Kind: "link", Cause: fmt.Sprintf("its link with node %d (%s) is broken, although both run", number, m.Peer),
			Next: "Check the network and the firewalls between the two. Other nodes lead meanwhile.",
		})
	}
	return all
}

func (s linkStatus) warnings() (all []status.Problem) {
	_, recovering := s.broken()
	for _, number := range recovering {
		all = append(all, status.Problem{
			Kind: "link", Cause: fmt.Sprintf("its link with node %d was broken a moment ago", number),
			Next: fmt.Sprintf("Leaders return once it has not failed for %v.", route.LinkTrustedAfter),
		})
	}
	return all
}

// report lists the links that are broken or have a known round trip.
func (s linkStatus) report() (all []*controlpb.Link) {
	v := s.routing.view()
	if v == nil {
		return nil
	}
	down, _ := s.broken()
	for _, m := range v.Members {
		if slices.Contains(down, m.Number) {
			all = append(all, &controlpb.Link{To: uint32(m.Number), Broken: true})
		} else if d := s.roundTrip(m.Node); d > 0 {
			all = append(all, &controlpb.Link{To: uint32(m.Number), RoundTrip: int64(d)})
		}
	}
	return all
}
