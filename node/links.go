package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/status"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// linkStatus supplies the node's status report with the state of its links to other nodes, and with the nodes that the
// router considers sick (unhealthy). Only the event loop Node.first may use a linkStatus.
type linkStatus struct {
	routing   *routing
	roundTrip func(node string) time.Duration
}

func (s linkStatus) faults() (nodes, links []route.Sickness, down []uint16) {
	s.routing.hub.With(func(x *route.Router) {
		nodes, links = x.Sick()
		down = x.BrokenLinks()
	})
	return nodes, links, down
}

// linkSymptoms maps each cause of a link fault to the text that describes the faulty link in the status.
var linkSymptoms = map[route.Cause]string{
	wirepb.Finding_BROKEN:   "is broken, although both nodes are running",
	wirepb.Finding_FLAPPING: "is flapping",
	wirepb.Finding_DELAY:    fmt.Sprintf("has a round-trip time of %v or more", route.SlowRoundTrip),
	wirepb.Finding_LOSS:     "loses packets",
}

// sicknesses maps each reason why a node can be sick to a description and to advice for the operator.
var sicknesses = map[route.Cause]status.Problem{
	wirepb.Finding_BROKEN:   {Kind: "sick-network", Cause: "are broken, although the node is running", Next: "Check its network and its firewall."},
	wirepb.Finding_FLAPPING: {Kind: "sick-network", Cause: "are flapping", Next: "Check its network, and whether its process or machine is being paused."},
	wirepb.Finding_DELAY:    {Kind: "sick-network", Cause: fmt.Sprintf("have a round-trip time of %v or more", route.SlowRoundTrip), Next: "Check its network for congestion and for a changed route."},
	wirepb.Finding_LOSS:     {Kind: "sick-network", Cause: "lose packets", Next: "Check its network interface, cable and switch."},
	wirepb.Finding_DISK:     {Kind: "sick-disk", Cause: fmt.Sprintf("its disk takes %v or more per fsync", route.SlowSync), Next: "Check its disk, and what else uses it."},
	wirepb.Finding_CPU:      {Kind: "sick-cpu", Cause: "it gets too little CPU time", Next: "Check its CPU limit, and what else runs on its machine."},
}

var leadersReturn = fmt.Sprintf("Leadership moves back once the problem has been absent for %v.", route.TrustedAfter)

func (s linkStatus) problems() (all []status.Problem) {
	_, links, down := s.faults()
	for _, l := range links {
		if l.Recovering {
			continue
		}
		if slices.Contains(down, l.Peers[0]) {
			l.Cause = wirepb.Finding_BROKEN
		}
		m, _ := s.routing.view().Member(l.Peers[0])
		all = append(all, status.Problem{
			Kind: "link", Cause: fmt.Sprintf("its link with node %d (%s) %s", l.Peers[0], m.Peer, linkSymptoms[l.Cause]),
			Next: "Check the network and the firewalls between the two nodes. Meanwhile, other nodes take over shard leadership.",
		})
	}
	return all
}

func (s linkStatus) warnings() (all []status.Problem) {
	_, links, _ := s.faults()
	for _, l := range links {
		if l.Recovering {
			all = append(all, status.Problem{Kind: "link", Cause: fmt.Sprintf("its link with node %d was faulty until recently", l.Peers[0]), Next: leadersReturn})
		}
	}
	return all
}

// sick describes the sick members.
func (s linkStatus) sick() (all []*controlpb.SickMember) {
	nodes, _, _ := s.faults()
	for _, n := range nodes {
		p := sicknesses[n.Cause]
		if _, inLinks := linkSymptoms[n.Cause]; inLinks {
			p.Cause = fmt.Sprintf("its links with nodes %s %s", strings.ReplaceAll(strings.Trim(fmt.Sprint(n.Peers), "[]"), " ", ", "), p.Cause)
		}
		problem := &controlpb.Problem{
			Kind: p.Kind, Cause: "it is sick: " + p.Cause, Next: p.Next + " Meanwhile, healthy nodes take over shard leadership. To move its clients too, run `rookery ctl drain` on it, or stop it.",
		}
		if n.Recovering {
			problem.Cause, problem.Next = "it was sick until recently", leadersReturn
		}
		all = append(all, &controlpb.SickMember{Number: uint32(n.Node), Problem: problem, Recovering: n.Recovering})
	}
	return all
}

// report lists the links that are broken or have a known round trip.
func (s linkStatus) report() (all []*controlpb.Link) {
	v := s.routing.view()
	if v == nil {
		return nil
	}
	_, _, down := s.faults()
	for _, m := range v.Members {
		if slices.Contains(down, m.Number) {
			all = append(all, &controlpb.Link{To: uint32(m.Number), Broken: true})
		} else if d := s.roundTrip(m.Node); d > 0 {
			all = append(all, &controlpb.Link{To: uint32(m.Number), RoundTrip: int64(d)})
		}
	}
	return all
}
