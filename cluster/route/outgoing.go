package route

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// outgoing is the pending output for one node.
type outgoing struct {
	number      uint16
	batches     [KindRelay + 1][]byte
	awaited     [KindRelay + 1]bool // the batch has more than acks and receipts
	detaches    [][]byte            // essential requests that the link did not accept, encoded, in parts of keptPart bytes
	needsResync bool                // deliveries were dropped and the node has not been told
	lastResync  time.Time
}

func (x *Router) peer(number uint16) *outgoing {
	o := x.out[number]
	if o == nil {
		o = &outgoing{number: number}
		x.out[number] = o
		x.order = append(x.order, o)
	}
	return o
}

// enqueue appends m to a batch, which is sent when it is full or by Flush.
func (x *Router) enqueue(o *outgoing, k Kind, field int, m encoder) error {
	b := o.batches[k]
	if b == nil {
		b = x.newBatch(o, k)
	}
	b, err := appendMessage(b, protoField(field), m)
	o.batches[k], o.awaited[k] = b, o.awaited[k] || !mayWait(m)
	if err == nil && len(b) >= limits.RouteBatchBytes {
		x.send(o, k)
	}
	return err
}

// mayWait reports whether a message is only a part of an ack or a receipt.
func mayWait(m encoder) bool {
	switch m := m.(type) {
	case *wirepb.Request:
		return m.GetAck() != nil
	case *wirepb.Delivery:
		return m.GetDetached() != nil
	case *wirepb.RelayMessage:
		return m.GetKind() == wirepb.RelayMessage_CONFIRM || m.GetStep().GetWatermark() != nil
	}
	return false
}

func (x *Router) newBatch(o *outgoing, k Kind) []byte {
	b := x.cfg.Transport.NewMessage(k, 512)
	switch k {
	case KindRequests:
		b = appendNumber(b, incarnationField, x.cfg.Incarnation)
		b = appendNumber(b, epochField, uint64(x.epoch))
	case KindDeliveries:
		b = appendNumber(b, incarnationField, x.cfg.Incarnation)
		b = appendNumber(b, receiverField, x.directory.Incarnation(o.number))
	}
	return b
}

// Pending reports whether Flush has something to send.
func (x *Router) Pending() bool {
	for _, o := range x.order {
		for _, b := range o.batches {
			if b != nil {
				return true
			}
		}
	}
	return x.newLeadership
}

// Flush sends the round's output to other nodes.
func (x *Router) Flush() {
	x.reportLeaderChanges()
	if x.newLeadership {
		x.sendHeartbeat(KindHeartbeat)
	}
	for _, o := range x.order {
		if o.needsResync {
			x.sendResync(o)
		}
		if len(o.detaches) > 0 {
			x.retryDetaches(o)
			if requests := o.batches[KindRequests]; len(o.detaches) > 0 && requests != nil { // new requests must not overtake them
				o.batches[KindRequests] = nil
				x.refuseAll(o, requests[len(x.cfg.Transport.NewMessage(KindRequests, 0)):])
			}
		}
		for k := range o.batches {
			if o.batches[k] != nil {
				x.send(o, Kind(k))
			}
		}
	}
}

func (x *Router) send(o *outgoing, k Kind) {
	batch, awaited := o.batches[k], o.awaited[k]
	o.batches[k], o.awaited[k] = nil, false
	to, ok := x.cfg.Members.Node(o.number)
	var err error
	if ok && awaited {
		err = x.cfg.Transport.Send(to, batch)
	} else if ok {
		err = x.cfg.Transport.SendSoon(to, batch)
	}
	if ok && err == nil {
		return
	}
	x.cfg.Metrics.drop(dropFull)
	head := len(x.cfg.Transport.NewMessage(k, 0))
	switch k {
	case KindRequests:
		x.refuseAll(o, batch[head:])
	case KindDeliveries:
		o.needsResync = true
	}
}

// refuseAll refuses the requests of a batch that the link did not accept.
func (x *Router) refuseAll(o *outgoing, batch []byte) {
	for _, req := range x.decodeOwn(batch) {
		t := fromRequest(req).Traits()
		if t.Essential {
			x.keepForRetry(o, req)
			continue
		}
		if kind, tag, awaited := kindOf(t); awaited {
			x.refuse(t.Conn, kind, tag, req.GetUser(), rejectionFault(true))
		}
	}
}

// decodeOwn decodes a batch of requests that this node encoded. Each result has an input.
func (x *Router) decodeOwn(batch []byte) []*wirepb.Request {
	var m wirepb.Requests
	if err := m.UnmarshalVT(batch); err != nil {
		x.cfg.Log.Error("cannot decode this node's own request batch", "err", err)
		return nil
	}
	return slices.DeleteFunc(m.GetRequests(), func(req *wirepb.Request) bool { return fromRequest(req) == nil })
}

// keptPart is about the size of one batch of kept requests.
const keptPart = 64 << 10

// keepForRetry keeps an essential request until the link accepts it. If one is dropped, its user may stay
// online. So they are kept encoded, and those of all connections of a large node fit.
func (x *Router) keepForRetry(o *outgoing, req *wirepb.Request) {
	if _, ok := x.cfg.Members.Node(o.number); !ok || len(o.detaches) > limits.PendingDetaches/keptPart {
		x.cfg.Metrics.drop(dropDetach)
		return
	}
	if n := len(o.detaches); n == 0 || len(o.detaches[n-1]) >= keptPart {
		o.detaches = append(o.detaches, nil)
	}
	last := &o.detaches[len(o.detaches)-1]
	if longer, err := appendMessage(*last, requestsField, req); err == nil {
		*last = longer
	}
}

// retryDetaches sends up to limits.RouteBatchBytes of the kept requests, ahead of the round's new ones.
func (x *Router) retryDetaches(o *outgoing) {
	to, isMember := x.cfg.Members.Node(o.number)
	for range min(len(o.detaches), limits.RouteBatchBytes/keptPart) {
		if isMember && x.cfg.Transport.Send(to, append(x.newBatch(o, KindRequests), o.detaches[0]...)) != nil {
			return // retry with the next round
		}
		o.detaches[0], o.detaches = nil, o.detaches[1:]
	}
}

// resyncEvery is the minimum time between two Resyncs to a node. Each makes its
// sessions attach again, and the node may already be overloaded.
const resyncEvery = time.Second

// sendResync tells a node that deliveries to it were dropped.
func (x *Router) sendResync(o *outgoing) {
	now := x.cfg.Now()
	if now.Sub(o.lastResync) < resyncEvery {
		return // a later Flush sends it
	}
	to, ok := x.cfg.Members.Node(o.number)
	b, err := appendMessage(x.newBatch(o, KindDeliveries), deliveriesField, &wirepb.Delivery{Body: &wirepb.Delivery_Resync{Resync: &wirepb.Resync{}}})
	if o.needsResync = ok && (err != nil || x.cfg.Transport.Send(to, b) != nil); !o.needsResync {
		o.lastResync = now
	}
}
