package agent

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent/internal/bootstrap"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/metarpc"
	"github.com/rookery-im/rookery/cluster/membership"
	"github.com/rookery-im/rookery/cluster/status"
)

const (
	surveyEvery   = 300 * time.Millisecond // pause between two steps of the election
	advertiseWait = time.Minute            // for this node's own name to appear in DNS
)

var errForming = errors.New("the cluster does not have three replicas of every shard yet")

// election is a node's part in creating a cluster with Config.Expect.
type election struct {
	self      bootstrap.Node // without its ballot
	dir       Dir
	create    func() error
	network   *network
	admission *metarpc.Admission
	log       *slog.Logger

	open      bool   // the request for admission waits for the result
	ballot    []byte // as it is on disk
	surveys   chan membership.Survey
	surveying bool
	next      time.Time
}

// electing reports whether this node may still create a cluster. A node that has seen
// one has links, and only ever joins.
func (e *election) electing() bool {
	n := e.network
	return e.self.Expect > 0 && n.gossip != nil && n.links == nil && e.dir.Cluster() == "" && n.gossip.Cluster() == ""
}

// tick takes one step after each survey, so that the node has just looked for an existing cluster at
// every join address when it votes or wins. Once there is a cluster, it asks that to admit the member.
func (e *election) tick(now time.Time, member control.Member) error {
	if e.open && e.network.links != nil {
		e.open = false
		e.admission.Begin(member)
	}
	if !e.open {
		return nil
	}

	select {
	case s := <-e.surveys:
		e.surveying, e.next = false, now.Add(surveyEvery)
		if e.electing() && !e.nameInUse() {
			return e.step(s)
		}
	default:
		if !e.surveying && !now.Before(e.next) && e.electing() {
			e.surveying = true
			e.network.gossip.Survey(e.ballot, func(s membership.Survey) { e.surveys <- s })
		}
	}
	return nil
}

func (e *election) step(s membership.Survey) error {
	details := []any{"answered", s.Answered, "silent", s.Silent, "unresolved", s.Unresolved}
	if len(s.Answered) <= len(s.Silent) { // the silent ones may have a cluster, or be creating one
		e.admission.Wait("more than half of the join addresses must answer before a cluster is created", details...)
		return nil
	}
	ballot, err := bootstrap.DecodeBallot(e.ballot)
	if err != nil {
		return err
	}
	var others []bootstrap.Node
	for _, m := range e.network.gossip.Members() {
		if m.Cluster != "" {
			return nil
		}
		if b, err := bootstrap.DecodeBallot(m.Ballot); err == nil && m.Expect > 0 && m.Node != e.self.ID {
			others = append(others, bootstrap.Node{ID: m.Node, Name: m.Name, Expect: m.Expect, Ballot: b})
		}
	}

	self := e.self
	self.Ballot = ballot
	d := bootstrap.Decide(self, others)
	if d.Won {
		e.log.Info("this node was elected to create the cluster", "votes", e.self.Expect)
		return e.create()
	}
	e.admission.Wait(d.Wait, details...)
	if d.Ballot == ballot {
		return nil
	}
	data, err := d.Ballot.Encode()
	if err == nil {
		err = e.dir.SetBallot(data)
	}
	if err == nil {
		e.ballot, e.next = data, time.Time{}
	}
	return err
}

// nameInUse reports, and logs, that this node must not vote, because a running one has its
// name. The election counts nodes by their names.
func (e *election) nameInUse() bool {
	for _, m := range e.network.gossip.Members() {
		if m.Name == e.self.Name && m.Node != e.self.ID {
			e.admission.Wait("another node with this node-name still appears to be running; each node needs a unique name",
				"name", m.Name, "address", m.Gossip)
			return true
		}
	}
	return false
}

// checkFormed lets a new node become ready once the creator's disk is no longer the
// only copy of any shard.
func (a *Agent) checkFormed() {
	if !a.forming || a.View() == nil {
		return
	}
	a.collector.gatherReports(func(reports status.Reports) {
		a.forming = a.forming && slices.ContainsFunc(status.Of(a.View(), reports).Groups, func(g status.RaftGroup) bool { return !g.Redundant() })
	})
}
