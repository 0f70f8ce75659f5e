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

// mark is what a device knows of a conversation, and a server that was restored from a backup does not.
type mark struct {
	Seq uint64 `json:"seq"` // of the entry that changed it last
	// Time is that of the newest entry of a group, or of one direction of a direct conversation.
	Time uint64 `json:"time,omitempty"`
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
		source := e.GetConversation().GetGroup()
		if source == "" {
			source = e.GetConversation().GetUser() + "/" + e.GetFrom().GetUser()
		}
		return ms.once(en, seq, e, source, e.GetOrder(), e.GetTime())
	case *clientpb.GroupEvent:
		return ms.once(en, seq, e, e.GetGroup(), e.GetOrder(), e.GetTime())
	case *clientpb.Receipt:
		if c := e.GetConversation(); e.GetBy() == cmp.Or(c.GetGroup(), c.GetUser()) && max(e.GetDeliveredUpTo(), e.GetReadUpTo()) > 0 {
			return e, ms.change(en, e.GetBy(), seq, func(k *mark) { k.merge(e) })
		}
	}
	return e, nil
}

// once hides the entries that a restored server delivers again, which can be more than the
// remembered ids. Each era has its own mark, because a newer backup may be restored after an older one.
func (ms marks) once(en *env, seq uint64, e Event, source string, order, time uint64) (Event, []Record) {
	if order == 0 {
		return e, nil
	}
	name := source + "/" + strconv.FormatUint(order>>eraShift, 10)
	if k := ms[name]; k != nil && seq >= restoredSeq && order>>eraShift < seq>>eraShift && time <= k.Time {
		return nil, nil
	}
	return e, ms.change(en, name, seq, func(k *mark) { k.Time = time })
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
