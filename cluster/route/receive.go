package route

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/overload"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

func protoField(n int) protowire.Number { return protowire.Number(n) }

// Receive handles a batch from another node.
func (x *Router) Receive(k Kind, from string, batch []byte) {
	number, ok := x.cfg.Members.Number(from)
	if !ok || number == x.self || x.cfg.Shards == 0 {
		x.cfg.Metrics.drop(dropNonMember)
		return
	}
	x.detectPause(x.cfg.Now())
	var err error
	switch k {
	case KindRequests:
		err = x.receiveRequests(number, batch)
	case KindDeliveries:
		err = x.receiveDeliveries(number, batch)
	case KindRelay:
		err = x.receiveRelay(batch)
	case KindHeartbeat, KindHeartbeatIdle:
		err = x.receiveHeartbeat(number, batch)
	}
	if err != nil {
		x.cfg.Metrics.drop(dropMalformed)
		x.cfg.Log.Warn("dropping a malformed message from a peer", "kind", k, "node", from, "err", err)
	}
	x.reportLeaderChanges()
}

func (x *Router) receiveRequests(from uint16, batch []byte) error {
	var m wirepb.Requests
	if err := m.UnmarshalVT(batch); err != nil {
		return err
	}
	if !x.checkIncarnation(from, m.GetIncarnation()) {
		return nil
	}
	x.directory.SeenEpoch(from, m.GetEpoch())
	for _, req := range m.GetRequests() {
		in := fromRequest(req)
		if in == nil {
			x.cfg.Metrics.drop(dropKind)
		} else if conn := in.Traits().Conn; Node(conn) != from || !sameIncarnation(conn, m.GetIncarnation()) {
			x.cfg.Metrics.drop(dropForeign)
		} else {
			x.receiveRequest(from, m.GetEpoch(), req.GetUser(), in, conn)
		}
	}
	return nil
}

// receiveRequest passes another node's request to its actor, or rejects it.
func (x *Router) receiveRequest(from uint16, epoch uint32, user string, in nodepb.Input, conn Conn) {
	shard := x.shardFor(user, in)
	if over, fenced := x.fenced(from, epoch, in); fenced {
		x.cfg.Metrics.drop(dropFenced)
		x.reject(from, shard, in, conn, &wirepb.Rejected{User: user, Busy: true, Epoch: over})
		return
	}
	if m, ok := in.(*nodepb.Send); ok && m.GetTerm() < x.senderTerm(m) {
		m.Copy = true // the session has not attached in the term that is known here
	}
	if _, leads := x.cfg.Local.Leads(shard); leads && !x.ambiguous(from) && x.cfg.Local.Tell(shard, user, in) == nil {
		return
	}
	_, leads := x.cfg.Local.Leads(shard)
	rejection := &wirepb.Rejected{User: user, Busy: leads}
	if to, known, ok := x.directory.Leader(shard, x.cfg.Now()); ok && !leads && to != x.self {
		rejection.Leader, rejection.Term = uint32(to), known
	}
	x.reject(from, shard, in, conn, rejection)
}

// reject reports a rejection, if the request's sender waits for a response.
func (x *Router) reject(from uint16, shard uint32, in nodepb.Input, conn Conn, rejection *wirepb.Rejected) {
	kind, tag, awaited := kindOf(in.Traits())
	if !awaited {
		return
	}
	rejection.Kind, rejection.Tag = kind, tag
	term, _ := x.cfg.Local.Leads(shard)
	x.delivery.Body = &wirepb.Delivery_Rejected{Rejected: rejection}
	x.deliverTo(from, shard, conn, max(term, x.directory.Term(shard)))
}

func (x *Router) receiveDeliveries(from uint16, batch []byte) error {
	var m wirepb.Deliveries
	if err := m.UnmarshalVT(batch); err != nil {
		return err
	}
	if !x.checkIncarnation(from, m.GetIncarnation()) {
		return nil
	}
	if m.GetReceiverIncarnation() != x.cfg.Incarnation {
		x.cfg.Metrics.drop(dropStale)
		return nil
	}
	for _, d := range m.GetDeliveries() {
		x.receiveDelivery(from, d)
	}
	return nil
}

// receiveDelivery passes a delivery to its connection.
func (x *Router) receiveDelivery(from uint16, d *wirepb.Delivery) {
	shard, term := d.GetShard(), d.GetTerm()
	switch b := d.GetBody().(type) {
	case *wirepb.Delivery_Left:
		x.directory.Left(shard, from, term)
		if term >= x.directory.Term(shard) {
			x.changed[shard] = true
		}
		return
	case *wirepb.Delivery_Resync:
		x.resync(from)
		return
	case *wirepb.Delivery_Rejected:
		x.receiveRejection(from, d, b.Rejected)
		return
	case *wirepb.Delivery_RollCall:
		x.receiveRollCall(from, term, b.RollCall)
		return
	}
	switch {
	case !x.cfg.Prefix.Ours(d.GetConn()):
		x.cfg.Metrics.drop(dropEnded)
	case term < x.directory.Term(shard) && !outlivesTerm(d):
		x.cfg.Metrics.drop(dropDeposed)
		x.hurryAfterLoss(d)
	case !handOver(x.cfg.Receiver, d):
		x.cfg.Metrics.drop(dropKind)
	}
}

// handOver passes a delivery to its receiver. It returns false for an unknown kind.
func handOver(to Receiver, d *wirepb.Delivery) bool {
	switch msg := fromDelivery(d); {
	case msg != nil:
		to.Deliver(d.GetConn(), msg)
	case d.GetLost() != nil:
		to.Lost(d.GetConn(), d.GetLost().GetUser())
	case d.GetUnknown() != nil:
		to.Unknown(d.GetConn())
	default:
		return false
	}
	return true
}

// resync makes sessions attach again to the shards that a node leads. That includes
// a suspect node, because a link that stays full was often down.
func (x *Router) resync(from uint16) {
	for shard := uint32(1); shard <= x.cfg.Shards; shard++ {
		if x.directory.Last(shard) == from {
			x.changed[shard] = true
		}
	}
}

// receiveRejection corrects the directory and refuses the request.
func (x *Router) receiveRejection(from uint16, d *wirepb.Delivery, rejection *wirepb.Rejected) {
	now := x.cfg.Now()
	x.advanceEpoch(rejection.GetEpoch())
	if !rejection.GetBusy() {
		x.directory.Resign(d.GetShard(), from, d.GetTerm())
	}
	if rejection.GetLeader() != 0 && rejection.GetLeader() <= limits.NodeNumber {
		x.directory.Hint(d.GetShard(), uint16(rejection.GetLeader()), rejection.GetTerm(), now)
	}
	x.reportLeaderChanges() // before the session retries
	if x.cfg.Prefix.Ours(d.GetConn()) {
		x.refuse(d.GetConn(), rejection.GetKind(), rejection.GetTag(), rejection.GetUser(), rejectionFault(rejection.GetBusy()))
	}
}

func (x *Router) receiveRelay(batch []byte) error {
	var m wirepb.RelayBatch
	if err := m.UnmarshalVT(batch); err != nil {
		return err
	}
	for _, l := range m.GetMessages() {
		x.cfg.Local.Receive(l)
	}
	return nil
}

func (x *Router) receiveHeartbeat(from uint16, batch []byte) error {
	var m wirepb.Heartbeat
	if err := m.UnmarshalVT(batch); err != nil {
		return err
	}
	if len(m.GetShards()) != len(m.GetTerms()) {
		return errHeartbeat
	}
	if !x.holds(from, m.GetIncarnation()) {
		return nil
	}
	s := Heartbeat{Node: from, Incarnation: m.GetIncarnation(), Seq: m.GetSeq(), TermsDigest: m.GetTermsDigest(), Load: Load{
		Connections: m.GetConnections(), Lag: time.Duration(m.GetLag()) * time.Microsecond, Degraded: m.GetDegraded(), Draining: m.GetDraining(),
		Overload: overload.Signal{Delay: time.Duration(m.GetQueueDelay()) * time.Millisecond, Limit: overload.Class(m.GetLimit())},
		Standby:  m.GetStandby(),
		Disk:     overload.DiskLevel(m.GetDiskLevel()), EventBacklog: m.GetEventBacklog(),

		HelloTime: time.Duration(m.GetHelloTime()) * time.Microsecond, MaxConnections: m.GetMaxConnections(), drains: m.GetDrains(),
	}, Links: m.GetLinks()}
	for i, shard := range m.GetShards() {
		s.Leads = append(s.Leads, Lead{shard, m.GetTerms()[i]})
	}
	previous := x.directory.Incarnation(from)
	if freshness := x.directory.Heartbeat(s, x.cfg.Now()); freshness != Stale {
		x.notePeer(from, previous, freshness)
		x.directory.SeenEpoch(from, m.GetEpoch())
		x.learnLoads(m.GetGateways())
		if x.cfg.Clocks != nil {
			x.cfg.Clocks.Heard(from, m.GetClock())
		}
	}
	return nil
}

// Undelivered handles batches that may not have arrived, because their receiver
// restarted or dropped its link to this node.
func (x *Router) Undelivered(k Kind, to string, batches [][]byte) {
	number, ok := x.cfg.Members.Number(to)
	if !ok || x.cfg.Shards == 0 {
		return
	}
	switch k {
	case KindRequests:
		for _, batch := range batches {
			x.lostRequests(x.peer(number), batch)
		}
	case KindDeliveries:
		x.peer(number).needsResync = true
	}
}

func (x *Router) lostRequests(o *outgoing, batch []byte) {
	for _, req := range x.decodeOwn(batch) {
		switch t := fromRequest(req).Traits(); {
		case t.Essential:
			x.keepForRetry(o, req)
		case t.Refusal == nodepb.RefuseSend, t.Refusal == nodepb.RefuseRequest:
			x.cfg.Receiver.Unknown(t.Conn)
		case t.Refusal != nodepb.RefuseSilently:
			x.cfg.Receiver.Lost(t.Conn, req.GetUser())
		}
	}
}
