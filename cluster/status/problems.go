package status

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Problem is something about one node that needs the operator. Unless the node reports it as a
// warning, it keeps the cluster from being OK.
type Problem struct {
	// Kind is one word for scripts, such as "disk".
	Kind string `json:"kind"`
	// Cause is a clause without a full stop. Next is the operator's next step, in whole sentences.
	Cause string `json:"cause"`
	Next  string `json:"next"`
	// NotServing means that the node takes no clients because of it.
	NotServing bool `json:"notServing,omitempty"`
}

// NotReady is the kind of problem that often follows from another, so it is listed last.
const NotReady = "not-ready"

// NoLeaderYet is in the cause of such a problem while the node knows no leader for a shard.
const NoLeaderYet = "a shard has no leader yet"

// maxText is how many characters of a cause, and of a next step, a report carries.
const maxText = 500

// Checks finds the problems of one node. The zero value is ready for use by any goroutine.
type Checks struct {
	mu  sync.Mutex
	all []func() []Problem
}

// Add adds a check, which returns nil while all is well. The loop calls it for every
// report, so it must not wait.
func (c *Checks) Add(checks ...func() *Problem) {
	for _, check := range checks {
		c.AddList(func() []Problem {
			if p := check(); p != nil {
				return []Problem{*p}
			}
			return nil
		})
	}
}

// AddList is Add for a check that may find several problems.
func (c *Checks) AddList(check func() []Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, check)
}

// Report runs the checks.
func (c *Checks) Report() (found []*controlpb.Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The conversion replaces invalid UTF-8, as in a path, with which the report could not be encoded.
	cut := func(text string) string { r := []rune(text); return string(r[:min(len(r), maxText)]) }
	for _, check := range c.all {
		for _, p := range check() {
			found = append(found, &controlpb.Problem{Kind: p.Kind, Cause: cut(p.Cause), Next: cut(p.Next), NotServing: p.NotServing})
		}
	}
	return found
}

func problemsOf(reported []*controlpb.Problem) (all []Problem) {
	for _, p := range reported {
		all = append(all, Problem{p.GetKind(), p.GetCause(), p.GetNext(), p.GetNotServing()})
	}
	return all
}

// Problems describes each problem of each member and zone, with its next step. Summary covers
// unreachable members, replicas and shards without a leader.
func (s Cluster) Problems() []string {
	isOutage := slices.ContainsFunc(s.Groups, func(g RaftGroup) bool { return g.Group != 0 && !hasLeader(s, g) })
	var sick, causes, effects []string
	for _, m := range s.Members {
		for _, p := range slices.Concat(m.Problems, m.stateProblems()) {
			repeatsSummary := isOutage && strings.Contains(p.Cause, NoLeaderYet)
			if p.isSickness() {
				sick = append(sick, m.describe(p))
			} else if p.Kind != NotReady {
				causes = append(causes, m.describe(p))
			} else if !repeatsSummary {
				effects = append(effects, m.describe(p))
			}
		}
	}
	for _, z := range s.ShortZones {
		effects = append(effects, z.problem())
	}
	return slices.Concat(sick, causes, effects)
}

func (m Member) describe(p Problem) string {
	return fmt.Sprintf("node %d: %s. %s", m.Number, p.Cause, p.Next)
}

func (m Member) stateProblems() []Problem {
	switch {
	case m.State == control.Leaving.String():
		next := fmt.Sprintf("Wait until its replicas have moved, or run `rookery ctl node remove %d --cancel`.", m.Number)
		return []Problem{{Cause: "its removal has not finished", Next: next}}
	case m.Answers && len(m.Problems) == 0 && (m.State == control.Joining.String() || m.State == control.Lost.String()):
		return []Problem{{Kind: NotReady, Cause: "it is still " + m.State, Next: "If this persists, check its log."}}
	}
	return nil
}

// serves reports whether clients can use the member.
func (m Member) serves() bool {
	return m.Answers && slices.Contains(m.Roles, control.RoleGateway) && m.State != control.Leaving.String() &&
		!slices.ContainsFunc(m.Problems, func(p Problem) bool { return p.NotServing })
}
