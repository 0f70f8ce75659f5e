package user

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// conv is what this user keeps of one peer: the direction from the peer to
// here, and the receipts in this user's mailbox. It is not copied: what most
// conversations need lies in it, since each further piece of memory that a step
// touches is one that the processor has to wait for.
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

	room struct {
		open    [4]uint64
		senders [1]sender
	}
}

func newConv(peer string) *conv {
	c := &conv{peer: peer}
	c.open, c.senders = c.room.open[:0], c.room.senders[:0]
	return c
}

// receipt is what a storepb.ReceiptRow says.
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
	// The last results, each at its place, shorter than the window while it fills;
	// and a byte of the id of each, to find it by.
	results []result
	tags    [limits.IdempotencyWindow]byte
}

// fill a row with what it says of the sender.
func (snd *sender) fill(row *storepb.Sender) *storepb.Sender {
	row.Session, row.Number, row.Accepted, row.Order = snd.session, snd.number, snd.accepted, snd.order
	return row
}

type result struct {
	id    [16]byte
	order uint64
	time  uint64
}

// Has says whether the rows of the peer are in memory.
func (s *State) Has(peer string) bool { return s.conv(peer) != nil }

// conv with a peer, where it is in memory.
func (s *State) conv(peer string) *conv {
	if s.recent == nil || s.recent.peer != peer {
		s.recent = s.convs[peer]
	}
	return s.recent
}

// Adopt reads the rows of one peer.
func (s *State) Adopt(peer string, rows Rows) error {
	c := newConv(peer)
	if s.nobody && s.Hollow() {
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
		return fmt.Errorf("user: adopt peer: %w", l.err)
	}
	var last uint64
	for i := range s.index {
		it := &s.index[i]
		if it.kind != itemInbound || it.peer != peer {
			continue
		}
		if it.order <= last {
			return fmt.Errorf("user: adopt peer: %w", damagedIf(true, "order %d after %d", it.order, last))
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
		return fmt.Errorf("user: adopt peer: %w", damagedIf(true, "order %d stored, %d given", last, c.lastOrder))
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

// loadResults follows loadSender: which they are is told by how many sends were accepted.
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

// sender finds a sending device, or begins one; it is good until the next call.
func (c *conv) sender(device uint32) *sender {
	for i := range c.senders {
		if c.senders[i].device == device {
			return &c.senders[i]
		}
	}
	c.senders = append(c.senders, sender{device: device})
	return &c.senders[len(c.senders)-1]
}

// keep the result of the send with the number, counted from 1.
func (snd *sender) keep(number uint64, r result) {
	at := place(number)
	for len(snd.results) <= at {
		snd.results = append(snd.results, result{})
	}
	snd.results[at], snd.tags[at] = r, r.tag()
}

// place of a result in the window. Those of a row stand side by side.
func place(number uint64) int { return int((number - 1) % limits.IdempotencyWindow) } //nolint:gosec // few

// tag is of the part of an id that is random, also where the rest is a time.
func (r *result) tag() byte { return r.id[15] }

// find a result kept for the id. Order 0 was never given.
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

// receipt by one of the two.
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

// advance moves the delivered watermark up to the first open order. It says
// whether it moved.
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

// remember that an order was acked by a device that is gone.
func (c *conv) remember(order uint64) { c.acked = insert(c.acked, order) }

// lose names an order as undelivered. Past the bound the two closest ranges
// become one: what lies between them is then called undelivered too, which
// errs on the side of not claiming a delivery.
func (c *conv) lose(order uint64) {
	c.undelivered = bounded(insert(c.undelivered, order))
}

func bounded(r []*storepb.Range) []*storepb.Range {
	for len(r) > limits.UndeliveredRanges {
		r = mergeAt(r, closest(r), ^uint64(0))
	}
	return r
}

// union of ranges, which stay as they were: rows may hold them.
func union(a, b []*storepb.Range) []*storepb.Range {
	if len(b) == 0 {
		return a
	}
	if len(a) == 0 {
		return b
	}
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y *storepb.Range) int { return cmp.Compare(x.GetFirst(), y.GetFirst()) })
	out := all[:1]
	for _, r := range all[1:] {
		last := out[len(out)-1]
		switch {
		case r.GetFirst() > last.GetLast()+1:
			out = append(out, r)
		case r.GetLast() > last.GetLast():
			out[len(out)-1] = &storepb.Range{First: last.GetFirst(), Last: r.GetLast()}
		}
	}
	return bounded(out)
}

// position of the range that holds the order, or where one would stand.
func position(r []*storepb.Range, order uint64) (int, bool) {
	return slices.BinarySearchFunc(r, order, func(r *storepb.Range, o uint64) int {
		switch {
		case r.GetLast() < o:
			return -1
		case r.GetFirst() > o:
			return 1
		}
		return 0
	})
}

// insert an order into ranges, which stay as they were: rows may hold them.
func insert(r []*storepb.Range, order uint64) []*storepb.Range {
	i, found := position(r, order)
	if found {
		return r
	}
	r = slices.Insert(slices.Clone(r), i, &storepb.Range{First: order, Last: order})
	return mergeAt(mergeAt(r, i, 1), i-1, 1)
}

// mergeAt makes ranges i and i+1 one where they are at most gap apart.
func mergeAt(r []*storepb.Range, i int, gap uint64) []*storepb.Range {
	if i < 0 || i+1 >= len(r) || r[i+1].GetFirst()-r[i].GetLast() > gap {
		return r
	}
	r[i] = &storepb.Range{First: r[i].GetFirst(), Last: r[i+1].GetLast()}
	return slices.Delete(r, i+1, i+2)
}

func closest(r []*storepb.Range) int {
	best := 0
	for i := 1; i+1 < len(r); i++ {
		if r[i+1].GetFirst()-r[i].GetLast() < r[best+1].GetFirst()-r[best].GetLast() {
			best = i
		}
	}
	return best
}

// below are the ranges at or under the watermark, cut there.
func below(r []*storepb.Range, delivered uint64) []*storepb.Range {
	var out []*storepb.Range
	for _, x := range r {
		if x.GetFirst() > delivered {
			break
		}
		out = append(out, &storepb.Range{First: x.GetFirst(), Last: min(x.GetLast(), delivered)})
	}
	return out
}
