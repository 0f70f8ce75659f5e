package group

import (
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// receiptRoundDelay lets the reports of several branches share one round of receipts.
const receiptRoundDelay = 50 * time.Millisecond

// awaitReceipts notes a member's message. If the member is owed no receipt for an earlier
// one, nothing below it needs a receipt.
func (t *step) awaitReceipts(m *storepb.GroupMemberRow, order uint64) {
	if m.GetDeliveredTold() >= m.GetLastSent() {
		m.DeliveredTold = order - 1
	}
	if m.GetReadTold() >= m.GetLastSent() {
		m.ReadTold = order - 1
	}
	m.LastSent = order
	t.putMember(m)

	t.findBots()
	acks := func(other *storepb.GroupMemberRow) bool { return other != m && !t.isBot(other) }
	if len(t.members) > 1 && !slices.ContainsFunc(t.members, acks) {
		t.receiptsSoon() // no report will come
	}
}

func (t *step) receiptsSoon() {
	if t.receiptsAt == 0 && len(t.members) > 0 {
		t.receiptsAt = t.output.Ctx.Now + core.Millis(receiptRoundDelay)
	}
}

// slowest finds the lowest of a value among all members but any one.
type slowest struct {
	first, second uint64
	who           *storepb.GroupMemberRow // has first
}

func newSlowest() slowest { return slowest{first: math.MaxUint64, second: math.MaxUint64} }

func (s *slowest) add(m *storepb.GroupMemberRow, order uint64) {
	order = max(order, m.GetJoined()) // earlier messages were not for this member
	if order < s.first {
		s.first, s.second, s.who = order, s.first, m
	} else {
		s.second = min(s.second, order)
	}
}

func (s *slowest) without(m *storepb.GroupMemberRow) uint64 {
	if m == s.who {
		return s.second
	}
	return s.first
}

// pace is how far the slowest of some members have come.
type pace struct{ joined, delivered, read slowest }

func newPace() pace { return pace{newSlowest(), newSlowest(), newSlowest()} }

func (p *pace) add(m *storepb.GroupMemberRow, delivered uint64) {
	p.joined.add(m, 0)
	p.delivered.add(m, delivered)
	p.read.add(m, m.GetProgress().GetRead())
}

// deliveredTo returns the order up to which a member has the messages. It may have read further than
// its mailbox has space for. In an encrypted group only the mailbox knows what a device could read.
func (t *step) deliveredTo(m *storepb.GroupMemberRow) uint64 {
	if t.row.GetEncryptedAt() != 0 {
		return m.GetProgress().GetDelivered()
	}
	return max(m.GetProgress().GetDelivered(), m.GetProgress().GetRead())
}

// sendReceipts tells each sender how far the other members have come with its messages.
func (t *step) sendReceipts() {
	t.receiptsAt = 0
	if t.output.Ctx.OutboxFull {
		t.receiptsAt = t.output.Ctx.Now + core.Millis(limits.OutboxRetry)
		return
	}

	joined := t.joinings()
	t.settleLeavers(joined)
	if len(t.members) < 2 {
		return
	}

	able, unable := newPace(), newPace() // by whether the members can receive
	var missing []*storepb.GroupMemberRow
	for _, m := range t.members {
		switch {
		case t.isBot(m):
			continue
		case m.GetBanned() || m.GetNoDevice():
			unable.add(m, t.deliveredTo(m))
		default:
			able.add(m, t.deliveredTo(m))
		}
		if len(m.GetProgress().GetUndelivered()) > 0 {
			missing = append(missing, m)
		}
	}

	for _, m := range t.members {
		if len(t.row.GetLeavers()) > 0 && toldUpTo(m) < joined.without(m) {
			continue // a leaver may have the message
		}
		r := reachOf(m, &able, &unable)
		r.noRecipient, r.missing = joined.without(m), missing
		t.tellSender(m, r)
	}
}

// reachOf returns how far a sender's messages have come. Members who cannot receive hold up no receipt
// once the others have come further. Until then they count, because no message is delivered to nobody.
func reachOf(sender *storepb.GroupMemberRow, able, unable *pace) reach {
	firstAble := able.joined.without(sender) // the messages up to here were for no member who can receive
	upTo := func(able, unable *slowest) uint64 {
		order := able.without(sender)
		if min(order, sender.GetLastSent()) > firstAble {
			return order
		}
		return min(order, unable.without(sender))
	}

	r := reach{
		delivered: upTo(&able.delivered, &unable.delivered), read: upTo(&able.read, &unable.read),
		noReader: min(firstAble, unable.joined.without(sender)),
	}
	if last := unable.delivered.without(sender); last < firstAble {
		r.passed = []*storepb.Range{{First: last + 1, Last: firstAble}}
	}
	return r
}

// toldUpTo is the order up to which a sender has had both kinds of receipts.
func toldUpTo(m *storepb.GroupMemberRow) uint64 { return min(m.GetDeliveredTold(), m.GetReadTold()) }

// reach is how far the recipients of one sender's messages have come.
type reach struct {
	delivered, read uint64
	// Messages up to noRecipient precede all of them, and count as undelivered if they are still owed
	// a receipt. Those up to noReader precede all but bots, and do not count as read.
	noRecipient, noReader uint64
	missing               []*storepb.GroupMemberRow // those with undelivered orders
	passed                []*storepb.Range          // orders that wait only for members who cannot receive
}

// tellSender sends a member a receipt, if that has news.
func (t *step) tellSender(m *storepb.GroupMemberRow, r reach) {
	deliveredUpTo, readUpTo := min(r.delivered, m.GetLastSent()), min(r.read, m.GetLastSent())
	if deliveredUpTo <= m.GetDeliveredTold() && readUpTo <= m.GetReadTold() {
		return
	}

	w := &storepb.Watermark{Peer: t.id, Delivered: deliveredUpTo}
	forNobody := []*storepb.Range{{First: m.GetDeliveredTold() + 1, Last: r.noRecipient}}
	w.Undelivered = ranges.Within(forNobody, 0, deliveredUpTo)
	w.Undelivered = ranges.Union(w.GetUndelivered(), ranges.Within(r.passed, m.GetDeliveredTold()+1, deliveredUpTo))
	if since := min(r.noRecipient, m.GetJoined()) - 1; since != t.output.Ctx.Era.Floor() {
		w.Since = since // the sender may be a former member, whose mailbox knows what was still open
	}
	if readUpTo > r.noReader {
		w.Read = readUpTo
	}
	t.sendReceipt(m, w, readUpTo, r.missing)
}

// sendReceipt adds the orders that any of the other members has missed. The sender's
// mailbox merges receipts, so ranges that it has been told need no repeating. Those from before
// it joined are repeated, because it may have sent them in an earlier membership.
func (t *step) sendReceipt(
	m *storepb.GroupMemberRow, w *storepb.Watermark, readUpTo uint64, missing []*storepb.GroupMemberRow,
) {
	for _, other := range missing {
		if lost := other.GetProgress().GetUndelivered(); other != m {
			w.Undelivered = ranges.Union(w.GetUndelivered(), ranges.Within(lost, 0, m.GetJoined()))
			w.Undelivered = ranges.Union(w.GetUndelivered(), ranges.Within(lost, m.GetDeliveredTold()+1, w.GetDelivered()))
		}
	}
	// A restore may have lost an earlier membership of the sender, with its messages.
	w.Undelivered = ranges.Union(w.GetUndelivered(), ranges.Within(t.log.Gaps, 0, w.GetDelivered()))

	t.saveProgress() // a new leader must not know less than the receipt says
	t.raiseReceipt(m, w)
	m.DeliveredTold, m.ReadTold = max(m.GetDeliveredTold(), w.GetDelivered()), max(m.GetReadTold(), readUpTo)
	t.putMember(m)
	receipt := &storepb.Step{To: m.GetMember().GetUser(), Body: &storepb.Step_Watermark{Watermark: w}}
	t.output.Effect(actor.Relay{Step: receipt})
}

// whoReceived lists the current members that have received, and read, one of the asker's messages.
// The server API may ask about any message.
func (t *step) whoReceived(me *storepb.GroupMemberRow, request, order uint64) *nodepb.Fault {
	if roleOf(me) != roleServer && (order < me.GetJoined() || order > me.GetLastSent()) {
		return notOwnMessage()
	}

	t.saveProgress()
	lists := &nodepb.GroupReceipts{}
	for _, m := range t.members {
		p := m.GetProgress()
		if m.GetJoined() > order || t.deliveredTo(m) < order || ranges.Contains(p.GetUndelivered(), order) {
			continue
		}
		lists.Delivered = append(lists.Delivered, m.GetMember().GetUser())
		if p.GetRead() >= order {
			lists.Read = append(lists.Read, m.GetMember().GetUser())
		}
	}

	q := receiptsQuery{request: request, order: order, sender: me.GetMember().GetUser(), lists: lists}
	t.output.Effect(actor.ReadRows{Query: q})
	return nil
}

func notOwnMessage() *nodepb.Fault {
	return fault.New(fault.NotFound, "", "order: does not refer to a stored message that you sent")
}

// receiptsQuery gives the lists only if the entry is a message of the sender, or of anyone if
// sender is empty.
type receiptsQuery struct {
	request, order uint64
	sender         string
	lists          *nodepb.GroupReceipts
}

// Run implements actor.Query.
func (q receiptsQuery) Run(rows actor.Rows) (proto.Message, error) {
	e, err := grouplog.ReadEntry(rows, q.order)
	from := e.GetMessage().GetFrom()
	if from == "" || q.sender != "" && from != q.sender {
		return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_Fault{Fault: notOwnMessage()}}, err
	}
	isSender := func(user string) bool { return user == from }
	q.lists.Delivered = slices.DeleteFunc(q.lists.GetDelivered(), isSender)
	q.lists.Read = slices.DeleteFunc(q.lists.GetRead(), isSender)
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_GroupReceipts{GroupReceipts: q.lists}}, err
}
