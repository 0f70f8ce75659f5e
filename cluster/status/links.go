package status

import (
	"slices"
	"time"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Link is a member's connection to another.
type Link struct {
	To uint16 `json:"to"` // node number
	// RoundTripSeconds is absent until it has been measured.
	RoundTripSeconds float64 `json:"roundTripSeconds,omitempty"`
	// Broken means that both nodes run, and do not reach each other.
	Broken bool `json:"broken,omitempty"`
}

func linksOf(reported []*controlpb.Link) (all []Link) {
	for _, l := range reported {
		all = append(all, Link{uint16(l.GetTo()), time.Duration(l.GetRoundTrip()).Seconds(), l.GetBroken()})
	}
	return all
}

// behindBrokenLink reports whether a member is known to run, even if it does not answer.
func (s Cluster) behindBrokenLink(number uint16) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool {
		return slices.ContainsFunc(m.Links, func(l Link) bool { return l.To == number && l.Broken })
	})
}
