// Package notices tells sessions and REST requests about work that has failed.
package notices

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Request is an input whose sender waits for an answer. Other inputs of a
// session are repeated when it attaches again.
type Request struct {
	refusal nodepb.Refusal
	tag     uint32
	conn    uint64 // the connection, or the id of a REST request
	actor   string
}

// AppendRequest adds an input to list if its sender waits for an answer.
func AppendRequest(list []Request, id string, t nodepb.Traits) []Request {
	if !t.Awaited() {
		return list
	}
	return append(list, Request{refusal: t.Refusal, tag: t.Tag, conn: t.Conn, actor: id})
}

// Gateway reaches sessions and REST requests.
type Gateway interface {
	// Deliver sends a nodepb message to a session or a REST request.
	Deliver(conn uint64, msg proto.Message)
	// Lost tells conn that its attachment to the user, or its watch, is gone. The
	// session attaches or watches again.
	Lost(conn uint64, user string)
	// Unknown tells conn that a request may or may not have had its effect.
	Unknown(conn uint64)
}

// List collects what gateways must learn about failed work. The shard sends
// them once its own state is consistent, because a gateway may react with an input.
type List struct {
	list     []func(Gateway)
	notified map[connActor]struct{}
}

type connActor struct {
	conn  uint64
	actor string
}

// Add adds a notice of any other kind.
func (n *List) Add(notice func(Gateway)) { n.list = append(n.list, notice) }

// Send sends the notices in the order in which they were added.
func (n *List) Send(g Gateway) {
	for _, fn := range n.list {
		fn(g)
	}
}

// first reports whether this is the first notice to conn about the actor.
func (n *List) first(conn uint64, id string) bool {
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

// Refuse answers requests that certainly had no effect.
func (n *List) Refuse(requests []Request, f *nodepb.Fault) {
	for _, r := range requests {
		if r.refusal == nodepb.RefuseAttach {
			n.first(r.conn, r.actor) // the refusal replaces a Lost
		}
		refusal := r.RefusedWith(f)
		n.Add(func(g Gateway) { g.Deliver(refusal.Conn, refusal.Msg) })
	}
}

// RefusedWith returns the message that refuses the request.
func (r Request) RefusedWith(f *nodepb.Fault) actor.ToConn {
	switch r.refusal {
	case nodepb.RefuseSend:
		return actor.ToConn{Conn: r.conn, Msg: &nodepb.Refused{Tag: r.tag, Fault: f}}
	case nodepb.RefuseAttach:
		return actor.ToConn{Conn: r.conn, Msg: &nodepb.Attached{Tag: r.tag, Error: f}}
	default:
		return actor.ToConn{Msg: &nodepb.Answer{Request: r.conn, Body: &nodepb.Answer_Fault{Fault: f}}}
	}
}

// Unknown answers requests that may or may not have had their effect.
func (n *List) Unknown(requests []Request) {
	for _, r := range requests {
		switch r.refusal {
		case nodepb.RefuseSend:
			if n.first(r.conn, "") {
				n.Add(func(g Gateway) { g.Unknown(r.conn) })
			}
		case nodepb.RefuseAttach: // an attachment ends with the term in any case
			n.Refuse([]Request{r}, fault.LeaderChanged())
		default:
			n.Refuse([]Request{r}, fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown, "the outcome is not known; send it again with the same id"))
		}
	}
}

// Lost tells conn that its attachment to the actor, or its watch, is gone.
func (n *List) Lost(conn uint64, id string) {
	if n.first(conn, id) {
		n.Add(func(g Gateway) { g.Lost(conn, id) })
	}
}
