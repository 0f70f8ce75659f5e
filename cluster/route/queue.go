package route

import (
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// queue holds what waits for one loop, in order. When it is full, requests are refused,
// and messages between shards and from other nodes' replicas are dropped. Deliveries
// have twice the space; when they are dropped, the loop's sessions attach again.
type queue struct {
	items   []item
	data    []byte // the encoded messages
	bytes   int
	remote  int  // items from other nodes
	dropped bool // a delivery
	woken   bool
}

// item is a call, a message, or the place of an encoded message in queue.data.
type item struct {
	call     func()
	message  encoder
	user     string // for a message that is a bare input
	conn     Conn   // for one that is a bare output
	kind     Kind
	from, to int
}

const (
	itemOverhead = 72
	keptBytes    = 4 << 20 // a larger queue is not reused
)

func (q *queue) full() bool             { return q.bytes >= limits.LoopQueueBytes }
func (q *queue) fullOfDeliveries() bool { return q.bytes >= 2*limits.LoopQueueBytes }

// call queues a function that holds so many bytes.
func (q *queue) call(bytes int, f func()) {
	q.items = append(q.items, item{call: f})
	q.bytes += bytes + itemOverhead
}

// share queues an item whose message never changes again. For the frequent messages that saves
// encoding and decoding, a sixth of the CPU of four loops.
func (q *queue) share(it item) {
	q.items = append(q.items, it)
	q.bytes += it.message.SizeVT() + itemOverhead
}

// add queues a message. Unless the queue may keep it, it is encoded, so that its sender
// and its receiver share no memory.
func (q *queue) add(k Kind, m encoder, keep bool) error {
	size, from := m.SizeVT(), len(q.data)
	q.bytes += size + itemOverhead
	if keep {
		q.remote++
		q.items = append(q.items, item{message: m})
		return nil
	}
	q.data = slices.Grow(q.data, size)[:from+size]
	if _, err := m.MarshalToSizedBufferVTStrict(q.data[from:]); err != nil {
		return fmt.Errorf("route: encode: %w", err)
	}
	q.items = append(q.items, item{kind: k, from: from, to: from + size})
	return nil
}

// messageOf returns the message of an item that is not a call.
func (q *queue) messageOf(it *item) any {
	var m interface{ UnmarshalVT(data []byte) error }
	switch {
	case it.message != nil:
		return it.message
	case it.kind == KindRequests:
		m = &wirepb.Request{}
	case it.kind == KindDeliveries:
		m = &wirepb.Delivery{}
	default:
		m = &wirepb.RelayMessage{}
	}
	err := m.UnmarshalVT(q.data[it.from:it.to])
	invariant.Check(err == nil, "route: decode a message from another loop: %v", err)
	return m
}

// emptied returns an empty queue that reuses the memory of q.
func (q *queue) emptied() queue {
	if q.bytes > keptBytes {
		return queue{}
	}
	clear(q.items)
	return queue{items: q.items[:0], data: q.data[:0]}
}
