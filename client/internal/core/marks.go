package core

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

const (
	marksKept  = 8192 // beyond this, the half that was used least recently goes
	rangesKept = 256  // in one mark; beyond this, the first two merge

	// A restore makes every seq at least restoredSeq, and changes the bits of an order above eraShift.
	restoredSeq = 1 << 42
	eraShift    = 22
)

// mark is what a device knows of a conversation, and a server that has returned to a backup or a snapshot does not.
type mark struct {
	Seq uint64 `json:"seq"` // of the entry that changed it last
	// Of the newest entry of a group, of one direction of a direct conversation, or of the user's own messages.
	Order uint64 `json:"order,omitempty"`
	Time  uint64 `json:"time,omitempty"`
	// What the receipts have said so far.
	Delivered   uint64      `json:"delivered,omitempty"`
	Read        uint64      `json:"read,omitempty"`
	Undelivered [][2]uint64 `json:"undelivered,omitempty"`
}

// marks are changed when an entry arrives, and written when it is taken.
type marks map[string]*mark

// reconcile compares an entry with the earlier ones. It returns the event, or nil for a repeat,
// and the records to write with the cursor.
func (ms marks) reconcile(en *env, seq uint64, e Event) (Event, []Record) {
	switch e := e.(type) {
	case *clientpb.Deliver:
		return ms.once(en, seq, e, sourceOf(e), e.GetOrder(), e.GetTime())
	case *clientpb.GroupEvent:
		return ms.once(en, seq, e, e.GetGroup(), e.GetOrder(), e.GetTime())
	case *clientpb.Receipt:
		if c := e.GetConversation(); e.GetBy() == cmp.Or(c.GetGroup(), c.GetUser()) && max(e.GetDeliveredUpTo(), e.GetReadUpTo()) > 0 {
			return e, ms.change(en, e.GetBy(), seq, func(k *mark) { k.merge(e) })
		}
	}
	return e, nil
}

// sourceOf names the group, or the direction of a direct conversation, whose orders a message has.
func sourceOf(d *clientpb.Deliver) string {
	if group := d.GetConversation().GetGroup(); group != "" {
		return group
	}
	return d.GetConversation().GetUser() + "/" + d.GetFrom().GetUser()
}

func eraName(source string, order uint64) string {
	return source + "/" + strconv.FormatUint(order>>eraShift, 10)
}

// once hides the entries that a restored server delivers again, which can be more than the
// remembered ids. Each era has its own mark, because a newer backup may be restored after an older one.
func (ms marks) once(en *env, seq uint64, e Event, source string, order, time uint64) (Event, []Record) {
	if order == 0 {
		return e, nil
	}
	name := eraName(source, order)
	mayBeFromBackup := seq >= restoredSeq && order>>eraShift < seq>>eraShift
	if k := ms[name]; k != nil && mayBeFromBackup && time <= k.Time && (k.Order == 0 || order <= k.Order) {
		return nil, nil
	}
	return e, ms.change(en, name, seq, func(k *mark) { k.Order, k.Time = order, time })
}

// givenAgain reports whether a message has the order of an earlier one, which shows that the server
// has returned to a snapshot. k may be nil.
func (k *mark) givenAgain(order, time uint64) bool {
	return k != nil && order != 0 && order <= k.Order && time > k.Time
}

// noteOwn notes a message of the user. If its order is given again, the receipts so far were for other
// messages from that order on.
func (ms marks) noteOwn(en *env, seq uint64, c *clientpb.Conversation, order, time uint64) {
	peer := cmp.Or(c.GetGroup(), c.GetUser())
	newest := ms[peer+"/"]
	if order == 0 || newest != nil && time <= newest.Time {
		return
	}
	if newest.givenAgain(order, time) {
		en.write(false, ms.change(en, peer, seq, func(k *mark) { k.forgetFrom(order) })...)
	}
	en.write(false, ms.change(en, peer+"/", seq, func(k *mark) { k.Order, k.Time = order, time })...)
}

// forgetFrom drops what the receipts have said of an order and of later ones.
func (k *mark) forgetFrom(order uint64) {
	k.Delivered, k.Read = min(k.Delivered, order-1), min(k.Read, order-1)
	k.Undelivered = slices.DeleteFunc(k.Undelivered, func(r [2]uint64) bool { return r[0] >= order })
	if n := len(k.Undelivered); n > 0 {
		k.Undelivered[n-1][1] = min(k.Undelivered[n-1][1], order-1)
	}
}

// merge adds a receipt to the mark, and rewrites it to agree: the first receipt that covers an order decides.
func (k *mark) merge(r *clientpb.Receipt) {
	for _, u := range r.GetUndelivered() {
		first, n := max(u.GetFirst(), k.Delivered+1), len(k.Undelivered)
		switch {
		case first > u.GetLast():
		case n > 0 && first <= k.Undelivered[n-1][1]+1:
			k.Undelivered[n-1][1] = max(k.Undelivered[n-1][1], u.GetLast())
		default:
			k.Undelivered = append(k.Undelivered, [2]uint64{first, u.GetLast()})
		}
	}
	for ; len(k.Undelivered) > rangesKept; k.Undelivered = k.Undelivered[1:] {
		k.Undelivered[1][0] = k.Undelivered[0][0]
	}
	k.Delivered, k.Read = max(k.Delivered, r.GetDeliveredUpTo()), max(k.Read, r.GetReadUpTo())
	r.DeliveredUpTo, r.ReadUpTo, r.Undelivered = k.Delivered, k.Read, nil
	for _, u := range k.Undelivered {
		r.Undelivered = append(r.Undelivered, &clientpb.Range{First: u[0], Last: u[1]})
	}
}

func (ms marks) change(en *env, name string, seq uint64, change func(*mark)) []Record {
	if ms[name] == nil {
		if len(ms) >= marksKept {
			ms.drop(en, len(ms)/2)
		}
		ms[name] = &mark{}
	}
	ms[name].Seq = seq
	change(ms[name])
	value, _ := json.Marshal(ms[name]) // it holds only numbers
	return []Record{{Key: keyMark + name, Value: value}}
}

// drop deletes the n marks that were changed least recently.
func (ms marks) drop(en *env, n int) {
	for _, name := range slices.SortedFunc(maps.Keys(ms), func(a, b string) int { return cmp.Compare(ms[a].Seq, ms[b].Seq) })[:n] {
		delete(ms, name)
		en.write(false, Record{Key: keyMark + name})
	}
}
