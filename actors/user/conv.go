package user

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// conv is what this user keeps about one peer: the direction from the peer to this user,
// and the receipts in this user's mailbox. It must not be copied, because its slices start
// out in its own inline space, which saves cache misses.
type conv struct {
	peer      string
	lastOrder uint64
	delivered uint64
	read      uint64

	// Derived from the index.
	open    []uint64 // orders that no device has acked, ascending
	entries int      // stored messages from the peer, and their bytes
	bytes   int

	undelivered []*storepb.Range
	acked       []*storepb.Range // above delivered, by devices that are gone
	senders     []sender
	theirs      receipt // by the peer
	ours        receipt // by this user, for its other devices

	inline struct {
		open    [4]uint64
		senders [1]sender
	}
}

func newConv(peer string) *conv {
	c := &conv{peer: peer}
	c.open, c.senders = c.inline.open[:0], c.inline.senders[:0]
	return c
}

// receipt is the content of a storepb.ReceiptRow.
type receipt struct {
	seq             uint64 // of its entry; 0 where there never was one
	delivered, read uint64
	undelivered     []*storepb.Range
}

// sender is a sending device of the peer.
type sender struct {
	device uint32
	// As in storepb.Sender.
	session, number, accepted, order uint64
	// results is a ring of the last sends, shorter than the window while it fills.
	// tags holds one byte of each id, for a quick search.
	results []result
	tags    [limits.IdempotencyWindow]byte
}

// fill copies the sender's state into a row.
func (snd *sender) fill(row *storepb.Sender) *storepb.Sender {
	row.Session, row.Number, row.Accepted, row.Order = snd.session, snd.number, snd.accepted, snd.order
	return row
}

type result struct {
	id    [16]byte
	order uint64
	time  uint64
}

// hasPeer reports whether the conversation with a peer is in memory.
func (s *State) hasPeer(peer string) bool { return s.conv(peer) != nil }

// conv returns the conversation with a peer, or nil if it is not in memory.
func (s *State) conv(peer string) *conv {
	if s.recent == nil || s.recent.peer != peer {
		s.recent = s.convs[peer]
	}
	return s.recent
}

// loadPeer reads the conversation with one peer.
func (s *State) loadPeer(peer string, rows actor.Rows) error {
	c := newConv(peer)
	if s.noRows && s.Empty() {
		rows = noRows{}
	}
	l := loader{rows: rows}
	l.each(mailbox.Sender, mailbox.Peer(peer), func(k, v []byte) error { return c.loadSender(k[1+len(peer):], v) })
	l.each(mailbox.Result, mailbox.Peer(peer), func(k, v []byte) error { return c.loadResults(k[1+len(peer):], v) })
	l.each(mailbox.Receipt, mailbox.Peer(peer), func(_, v []byte) error {
		var row storepb.ReceiptRow
		err := row.UnmarshalVT(v)
		r := row.GetReceipt()
		*c.receipt(r.GetBy()) = receipt{row.GetSeq(), r.GetDelivered(), r.GetRead(), r.GetUndelivered()}
		return err
	})
	l.each(mailbox.Watermark, mailbox.Peer(peer), func(_, v []byte) error {
		var w storepb.Watermark
		err := w.UnmarshalVT(v)
		c.delivered, c.read, c.undelivered, c.acked = w.GetDelivered(), w.GetRead(), w.GetUndelivered(), w.GetAcked()
		return err
	})
	if l.err != nil {
		return fmt.Errorf("user: load a conversation: %w", l.err)
	}
	var last uint64
	for i := range s.index {
		it := &s.index[i]
		if it.kind != itemInbound || it.peer != peer {
			continue
		}
		if it.order <= last {
			return fmt.Errorf("user: load a conversation: %w", damagedIf(true, "order %d after %d", it.order, last))
		}
		last = it.order
		if _, gone := position(c.acked, it.order); gone || it.order <= c.delivered {
			it.acked = true
		}
		c.entries++
		c.bytes += int(it.size)
		if !it.acked {
			c.open = append(c.open, it.order)
		}
	}
	if last > c.lastOrder {
		return fmt.Errorf("user: load a conversation: %w", damagedIf(true, "order %d stored, %d given", last, c.lastOrder))
	}
	s.convs[c.peer], s.recent = c, c
	return nil
}

func (c *conv) loadSender(suffix, v []byte) error {
	row := &storepb.Sender{}
	if err := row.UnmarshalVT(v); err != nil {
		return err
	}
	n, err := number32(suffix)
	if err != nil {
		return err
	}
	snd := c.sender(n)
	snd.session, snd.number, snd.accepted, snd.order = row.GetSession(), row.GetNumber(), row.GetAccepted(), row.GetOrder()
	c.lastOrder = max(c.lastOrder, row.GetOrder())
	return nil
}

// loadResults must follow loadSender, whose count of accepted sends says which results a
// row holds.
func (c *conv) loadResults(suffix, v []byte) error {
	var r storepb.Results
	if err := r.UnmarshalVT(v); err != nil {
		return err
	}
	if len(suffix) != 5 {
		return damagedIf(true, "results under a suffix of %d bytes", len(suffix))
	}
	snd := c.sender(binary.BigEndian.Uint32(suffix))
	accepted := snd.accepted
	first, n := mailbox.ResultsAt(suffix[4], accepted)
	if n == 0 || len(r.GetIds()) != n*16 || len(r.GetOrders()) != n || len(r.GetTimes()) != n {
		return damagedIf(true, "row %d has %d bytes of ids, %d orders and %d times after %d sends",
			suffix[4], len(r.GetIds()), len(r.GetOrders()), len(r.GetTimes()), accepted)
	}
	var res result
	for i := range n {
		res = result{[16]byte(r.GetIds()[16*i:]), res.order + r.GetOrders()[i], res.time + r.GetTimes()[i]}
		if number := first + uint64(i); accepted-number < limits.IdempotencyWindow {
			snd.keep(number, res)
		}
	}
	return nil
}

// sender finds or adds a sending device. The pointer is valid until the next call.
func (c *conv) sender(device uint32) *sender {
	for i := range c.senders {
		if c.senders[i].device == device {
			return &c.senders[i]
		}
	}
	c.senders = append(c.senders, sender{device: device})
	return &c.senders[len(c.senders)-1]
}

// keep stores the result of the device's number-th accepted send, counted from 1.
func (snd *sender) keep(number uint64, r result) {
	at := place(number)
	for len(snd.results) <= at {
		snd.results = append(snd.results, result{})
	}
	snd.results[at], snd.tags[at] = r, r.tag()
}

// place is the position of a result in the ring. The results of one row are adjacent.
func place(number uint64) int { return int((number - 1) % limits.IdempotencyWindow) } //nolint:gosec // few

// tag is a byte of the id that is random even in a time-based UUID.
func (r *result) tag() byte { return r.id[15] }

// find returns the stored result for an id. Order 0 marks an unused slot.
func (snd *sender) find(id [16]byte) (result, bool) {
	for i := 0; ; i++ {
		n := bytes.IndexByte(snd.tags[i:len(snd.results)], id[15])
		if n < 0 {
			return result{}, false
		}
		if i += n; snd.results[i].id == id && snd.results[i].order != 0 {
			return snd.results[i], true
		}
	}
}

// receipt returns the receipt by the peer, or by this user.
func (c *conv) receipt(by string) *receipt {
	if by == c.peer {
		return &c.theirs
	}
	return &c.ours
}

// settle takes an order out of those that wait for an ack.
func (c *conv) settle(order uint64) {
	if i, ok := slices.BinarySearch(c.open, order); ok {
		c.open = slices.Delete(c.open, i, i+1)
	}
}

// advance moves the delivered watermark up to the first open order, and reports whether it
// moved.
func (c *conv) advance() bool {
	to := c.lastOrder
	if len(c.open) > 0 {
		to = c.open[0] - 1
	}
	if to <= c.delivered {
		return false
	}
	c.delivered = to
	c.acked = slices.DeleteFunc(slices.Clone(c.acked), func(r *storepb.Range) bool { return r.GetLast() <= to })
	return true
}

// remember records that a device that is now unlinked acked an order.
func (c *conv) remember(order uint64) { c.acked = insert(c.acked, order) }

// lose lists an order as undelivered. Past the limit the two closest ranges are merged,
// which errs on the side of not claiming a delivery.
func (c *conv) lose(order uint64) {
	c.undelivered = bounded(insert(c.undelivered, order))
}
