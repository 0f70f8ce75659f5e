package upgrade

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/metarpc"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

const (
	reportTimeout = 2 * time.Second // a member that takes longer counts as unreachable
	stepTimeout   = 5 * time.Second

	// Timeout is the longest that Finalize takes.
	Timeout = reportTimeout + 3*stepTimeout
)

// ErrBlocked means that some members keep the level from being raised.
var ErrBlocked = errors.New("the feature level cannot be raised")

// Status is the body of GET /v1/upgrade and POST /v1/upgrade:finalize.
type Status struct {
	// Active is the cluster's feature level.
	Active feature.Level `json:"active"`
	// Target is the highest level that a reachable member supports.
	Target feature.Level `json:"target"`
	// Raised is true if this call to Finalize raised the level.
	Raised  bool           `json:"raised,omitempty"`
	Members []MemberStatus `json:"members"`
}

// MemberStatus describes one member. Its levels are 0 if it is unreachable.
type MemberStatus struct {
	Number    uint16        `json:"number"`
	Node      string        `json:"node"`
	Peer      string        `json:"peer"`
	Version   string        `json:"version"`
	Reachable bool          `json:"reachable"`
	Supported feature.Level `json:"supported"`
	Recorded  feature.Level `json:"recorded"`
	// Blocks says why the member keeps the level below Target; empty if it does not.
	Blocks string `json:"blocks,omitempty"`
}

// Blockers returns one sentence for each member that keeps the level below Target.
func (s Status) Blockers() []string {
	var lines []string
	for _, m := range s.Members {
		if m.Blocks != "" {
			lines = append(lines, fmt.Sprintf("node %d (%s) %s", m.Number, cmp.Or(m.Peer, m.Node), m.Blocks))
		}
	}
	return lines
}

// Status asks every member for its levels. It calls done once, perhaps before it returns.
func (m *Manager) Status(done func(Status, error)) {
	v := m.view
	if v == nil {
		done(Status{}, fmt.Errorf("this node has not joined a cluster yet: %w", control.ErrUnavailable))
		return
	}
	report := func() *controlpb.Request {
		return &controlpb.Request{Body: &controlpb.Request_Report{Report: &controlpb.Empty{}}}
	}
	s := Status{Target: feature.Newest}
	for _, member := range v.Members {
		s.Members = append(s.Members, MemberStatus{Number: member.Number, Node: member.Node, Peer: member.Peer, Version: member.Version})
	}
	m.askAll(s.Members, report, reportTimeout, func(*MemberStatus, error) {}, func() {
		s.Active = m.storedLevel()
		s.findBlockers()
		done(s, nil)
	})
}

func (s *Status) findBlockers() {
	for _, m := range s.Members {
		s.Target = max(s.Target, m.Supported)
	}
	if s.Target == s.Active {
		return
	}
	for i := range s.Members {
		switch m := &s.Members[i]; {
		case !m.Reachable:
			m.Blocks = "is unreachable: start it, or, if it is lost, replace it as docs/operators/cluster.md describes"
		case m.Supported < s.Target:
			m.Blocks = fmt.Sprintf("supports only level %d: upgrade it", m.Supported)
		}
	}
}

// Finalize raises the active level to Target by the steps in the package comment. It
// calls done once, perhaps before it returns. It is safe to repeat, and to run on
// several nodes at once.
func (m *Manager) Finalize(done func(Status, error)) {
	m.Status(func(s Status, err error) {
		if err != nil || s.Target == s.Active {
			done(s, err)
			return
		}
		if blockers := s.Blockers(); len(blockers) > 0 {
			done(s, fmt.Errorf("%w to %d, and nothing was changed: %s", ErrBlocked, s.Target, strings.Join(blockers, "; ")))
			return
		}
		m.raise(s, true, func(err error) {
			if err != nil {
				done(s, fmt.Errorf("nothing was changed: %w", err))
				return
			}
			m.recordAndRaise(s, done)
		})
	})
}

// recordAndRaise makes the two steps that cannot be undone.
func (m *Manager) recordAndRaise(s Status, done func(Status, error)) {
	const unfinished = "some nodes can no longer be rolled back, so run `rookery ctl upgrade finalize` again"
	record := func() *controlpb.Request {
		return &controlpb.Request{Body: &controlpb.Request_RecordLevel{RecordLevel: uint32(s.Target)}}
	}
	check := func(member *MemberStatus, err error) {
		var refusal *metarpc.Refusal
		switch {
		case errors.As(err, &refusal):
			member.Blocks = "could not record the level: " + err.Error()
		case member.Recorded < s.Target:
			member.Blocks = "did not confirm that it recorded the level"
		}
	}
	m.askAll(s.Members, record, stepTimeout, check, func() {
		if blockers := s.Blockers(); len(blockers) > 0 {
			done(s, fmt.Errorf("%w to %d: %s; %s", ErrBlocked, s.Target, strings.Join(blockers, "; "), unfinished))
			return
		}
		m.raise(s, false, func(err error) {
			if err != nil {
				done(s, fmt.Errorf("%w; %s", err, unfinished))
				return
			}
			s.Active, s.Raised = s.Target, true
			done(s, nil)
		})
	})
}

// raise asks the meta group to activate Target, vouching for the members of s.
func (m *Manager) raise(s Status, dryRun bool, done func(error)) {
	request := &controlpb.RaiseLevel{Level: uint32(s.Target), DryRun: dryRun}
	for _, member := range s.Members {
		request.Nodes = append(request.Nodes, member.Node)
	}
	m.config.RPC.Call(&controlpb.Request{Body: &controlpb.Request_RaiseLevel{RaiseLevel: request}}, stepTimeout, func(a *controlpb.Response, err error) {
		done(metarpc.ResponseError(a, err))
	})
}

// askAll sends a request to each member and updates the member from the response. It
// calls each after every response or timeout, and done after the last.
func (m *Manager) askAll(members []MemberStatus, request func() *controlpb.Request, timeout time.Duration, each func(*MemberStatus, error), done func()) {
	left := len(members) // never 0: the last data node cannot be removed
	for i := range members {
		member := &members[i]
		m.config.RPC.CallNode(member.Node, request(), timeout, func(a *controlpb.Response, err error) {
			levels := a.GetReport().GetLevels()
			member.Reachable = err == nil
			member.Supported, member.Recorded = feature.Level(levels.GetSupported()), feature.Level(levels.GetRecorded())
			each(member, metarpc.ResponseError(a, err))
			if left--; left == 0 {
				done()
			}
		})
	}
}
