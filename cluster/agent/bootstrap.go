package agent

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/bootstrap"
	"github.com/rookery-im/rookery/cluster/control"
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
	open      bool   // the request for admission waits for the result
	ballot    []byte // as it is on disk
	surveys   chan membership.Survey
	surveying bool
	next      time.Time
}

// electing reports whether this node may still create a cluster. A node that has seen
// one has links, and only ever joins.
func (a *Agent) electing() bool {
	return a.cfg.Expect > 0 && a.gossip != nil && a.links == nil && a.dir.Cluster() == "" && a.gossip.Cluster() == ""
}

// tickElection takes one step after each survey, so that the node has just looked for
// an existing cluster at every join address when it votes or wins.
func (a *Agent) tickElection(now time.Time) {
	e := &a.election
	if e.open && a.links != nil {
		e.open = false
		a.admission.Begin(a.described)
	}
	if !e.open {
		return
	}
	select {
	case s := <-e.surveys:
		e.surveying, e.next = false, now.Add(surveyEvery)
		if !a.electing() || a.nameInUse() {
			return
		}
		if err := a.stepElection(s); err != nil {
			a.cfg.Fail(fmt.Errorf("create the cluster: %w", err))
		}
	default:
		if !e.surveying && !now.Before(e.next) && a.electing() {
			e.surveying = true
			a.gossip.Survey(e.ballot, func(s membership.Survey) { e.surveys <- s })
		}
	}
}

func (a *Agent) stepElection(s membership.Survey) error {
	details := []any{"answered", s.Answered, "silent", s.Silent, "unresolved", s.Unresolved}
	if len(s.Answered) <= len(s.Silent) { // the silent ones may have a cluster, or be creating one
		a.admission.Wait("more than half of the join addresses must answer before a cluster is created", details...)
		return nil
	}
	ballot, err := bootstrap.DecodeBallot(a.election.ballot)
	if err != nil {
		return err
	}
	var others []bootstrap.Node
	for _, m := range a.gossip.Members() {
		if m.Cluster != "" {
			return nil
		}
		if b, err := bootstrap.DecodeBallot(m.Ballot); err == nil && m.Expect > 0 && m.Node != a.node {
			others = append(others, bootstrap.Node{ID: m.Node, Name: m.Name, Expect: m.Expect, Ballot: b})
		}
	}
	d := bootstrap.Decide(bootstrap.Node{ID: a.node, Name: a.cfg.Name, Expect: a.cfg.Expect, Ballot: ballot}, others)
	if d.Won {
		a.log.Info("this node was elected to create the cluster", "votes", a.cfg.Expect)
		return a.cfg.Create()
	}
	a.admission.Wait(d.Wait, details...)
	if d.Ballot == ballot {
		return nil
	}
	data, err := d.Ballot.Encode()
	if err == nil {
		err = a.dir.SetBallot(data)
	}
	if err == nil {
		a.election.ballot, a.election.next = data, time.Time{}
	}
	return err
}

// nameInUse reports, and logs, that a new node must wait because a running one has its
// name. Otherwise it would replace that node at its next restart.
func (a *Agent) nameInUse() bool {
	if a.cfg.Name == "" || a.dir.Number() != 0 || a.meta != nil {
		return false
	}
	for _, m := range a.gossip.Members() {
		if m.Name == a.cfg.Name && m.Node != a.node {
			a.admission.Wait("another node with this node-name still appears to run; each node needs its own", "name", m.Name, "address", m.Gossip)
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
	a.gatherReports(func(reports status.Reports) {
		a.forming = a.forming && slices.ContainsFunc(status.Of(a.View(), reports).Groups, func(g status.RaftGroup) bool {
			return len(slices.DeleteFunc(g.Replicas, func(r status.Replica) bool { return r.Learner })) < control.Replicas
		})
	})
}

// resolveAddresses waits for the advertised name if nodes are started unattended.
func (a *Agent) resolveAddresses() (gossip, peer, host string, err error) {
	for {
		gossip, peer, host, err = a.cfg.Addresses.resolve()
		var dns *net.DNSError
		if a.cfg.Expect == 0 || !errors.As(err, &dns) || time.Since(a.start) > advertiseWait {
			return gossip, peer, host, err
		}
		a.log.Info("waiting for the advertised name to resolve", "err", err)
		time.Sleep(2 * time.Second)
	}
}
