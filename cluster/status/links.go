package status

import (
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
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

// sickKind is the prefix of the kind of every problem that describes a sick member.
const sickKind = "sick-"

// addSickness puts a member's sickness before the member's other problems, because the sickness may cause them. Reports
// from other members take precedence over the member's own report, because healthy members agree with each other.
func (m *Member) addSickness(v *control.View, reports Reports) {
	var found *controlpb.SickMember
	for _, witness := range v.Members {
		for _, s := range reports[witness.Node].GetSick() {
			if s.GetNumber() == uint32(m.Number) && (found == nil || witness.Number != m.Number) {
				found = s
			}
		}
	}
	if found == nil {
		return
	}
	problem := problemsOf([]*controlpb.Problem{found.GetProblem()})
	if found.GetRecovering() {
		m.Warnings = append(problem, m.Warnings...)
	} else {
		m.Problems = append(problem, m.Problems...)
	}
}

func (p Problem) isSickness() bool { return strings.HasPrefix(p.Kind, sickKind) }

// runs reports whether a member is known to be running, even if it does not respond.
func (s Cluster) runs(m Member) bool {
	behindBrokenLink := func(other Member) bool {
		return slices.ContainsFunc(other.Links, func(l Link) bool { return l.To == m.Number && l.Broken })
	}
	return m.Answers || slices.ContainsFunc(m.Problems, Problem.isSickness) || slices.ContainsFunc(s.Members, behindBrokenLink)
}
