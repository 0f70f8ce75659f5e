package host

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// request is an input whose sender waits for an answer. Other inputs of a
// session are repeated when it attaches again.
type request struct {
	refusal nodepb.Refusal
	tag     uint32
	conn    uint64 // or the id of a REST request
	actor   string
}

// appendRequest adds an input to list if its sender waits for an answer.
func appendRequest(list []request, id string, t nodepb.Traits) []request {
	if !t.Awaited() {
		return list
	}
	return append(list, request{refusal: t.Refusal, tag: t.Tag, conn: t.Conn, actor: id})
}

func moved() *nodepb.Fault { return fault.ShardMoved() }

func internalError() *nodepb.Fault {
	return fault.New(fault.Internal, "", "the request could not be handled")
}

// notices collects what gateways must learn about failed work. The shard sends
// them once its own state is consistent, because a gateway may react with an input.
type notices struct {
	list     []func(Gateway)
	notified map[connActor]struct{}
}

type connActor struct {
	conn  uint64
	actor string
}

func (n *notices) send(g Gateway) {
	for _, fn := range n.list {
		fn(g)
	}
}

// first reports whether this is the first notice to conn about the actor.
func (n *notices) first(conn uint64, id string) bool {
	key := connActor{conn, id}
	if _, ok := n.notified[key]; ok {
		return false
	}
	if n.notified == nil {
		n.notified = make(map[connActor]struct{})
	}
	n.notified[key] = struct{}{}
	return true
}

// refuse answers requests that certainly had no effect.
func (n *notices) refuse(requests []request, f *nodepb.Fault) {
	for _, r := range requests {
		if r.refusal == nodepb.RefuseAttach {
			n.first(r.conn, r.actor) // the refusal replaces a Lost
		}
		refusal := r.refusedWith(f)
		n.list = append(n.list, func(g Gateway) { g.Deliver(refusal.Conn, refusal.Msg) })
	}
}

func (r request) refusedWith(f *nodepb.Fault) actor.ToConn {
	switch r.refusal {
	case nodepb.RefuseSend:
		return actor.ToConn{Conn: r.conn, Msg: &nodepb.Refused{Tag: r.tag, Fault: f}}
	case nodepb.RefuseAttach:
		return actor.ToConn{Conn: r.conn, Msg: &nodepb.Attached{Tag: r.tag, Error: f}}
	default:
		return actor.ToConn{Msg: &nodepb.Answer{Request: r.conn, Body: &nodepb.Answer_Fault{Fault: f}}}
	}
}

// unknown answers requests that may or may not have had their effect.
func (n *notices) unknown(requests []request) {
	for _, r := range requests {
		switch r.refusal {
		case nodepb.RefuseSend:
			if n.first(r.conn, "") {
				n.list = append(n.list, func(g Gateway) { g.Unknown(r.conn) })
			}
		case nodepb.RefuseAttach: // an attachment ends with the term in any case
			n.refuse([]request{r}, moved())
		default:
			n.refuse([]request{r}, fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "the outcome is not known; send it again with the same id"))
		}
	}
}

// lost tells conn that its attachment to the actor, or its watch, is gone.
func (n *notices) lost(conn uint64, id string) {
	if n.first(conn, id) {
		n.list = append(n.list, func(g Gateway) { g.Lost(conn, id) })
	}
}
