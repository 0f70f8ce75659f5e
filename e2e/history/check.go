package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/internal/testing/tally"
)

// Check reads the next events. It returns every violation so far that no later event can undo.
func (j *Checker) Check(events []Event) []error {
	for _, e := range events {
		if j.restores == nil || !j.checkAcrossRestores(e) {
			j.check(e)
		}
		j.at++
	}
	return slices.Clone(j.faults)
}

// CheckAtRest returns the violations, and everything that is missing. The system must be at
// rest: every outbox empty, every device connected and drained, everything acked and read, and
// every receipt awaited. Check may be called again afterwards.
func (j *Checker) CheckAtRest() []error {
	if j.restores != nil && j.restores.count > 0 {
		return j.tentatively(j.completeAcrossRestores)
	}
	return j.tentatively(j.complete)
}

// tentatively returns the violations, and those of a check that later events may undo.
func (j *Checker) tentatively(check func()) []error {
	broken, counts := len(j.faults), j.counts
	j.counts = tally.Counts{}
	if check(); len(j.faults) == broken {
		counts.Add(j.counts)
	}

	all := slices.Clone(j.faults)
	j.faults, j.counts = j.faults[:broken], counts
	return all
}

// direction is what one user sends another, or what all members send a group.
type direction struct{ from, to string }

// message is what is known of one id.
type message struct {
	id          string
	by          Device
	to, payload string
	position    int // among all first attempts of all devices
	begun       int // an event before it was dated: its first attempt, if it has one
	attempts    int
	refusals    int
	over        bool   // refused permanently
	known, sent bool   // known: a sent or a delivery has given order and time
	before      bool   // known before the newest attempt
	order, time uint64 // as first seen
	after       newest // delivered to the sending device before the first attempt
	seqs        map[string]uint64
	acked       map[string]bool // users with a device that acked it
	delivered   map[Device]Delivered
	stored      map[string]int // users in whose mailbox it is known to be, and since which event

	// In a group.
	top    uint64 // the group's highest known order before the first attempt
	change Change // set for an event
	users  []string
}

func (m *message) direction() direction {
	if IsGroup(m.to) {
		return direction{anyMember, m.to}
	}
	return direction{m.by.User, m.to}
}

// deviceState is the state of one device.
type deviceState struct {
	conn     int
	began    int    // the event this connection began with
	floor    uint64 // where this connection began: hello.acked, or the like
	durable  uint64 // highest ack confirmed as durable
	acked    uint64 // highest ack sent
	skipped  uint64 // sum of Skipped
	last     uint64 // highest seq on this connection
	first    uint64 // highest seq delivered for the first time
	seen     map[uint64]*message
	unacked  []*message // delivered, not acked yet
	waiting  []*message // stored for this device, not acked yet
	newest   newest
	order    map[direction]uint64
	receipts map[string]Receipt
}

// lane is what one device sends one user or group.
type lane struct {
	by Device
	to string
}

// Checker checks a history of events against the guarantees.
type Checker struct {
	devices  []Device
	restores *restores                // see AllowRestores
	drops    bool                     // see AllowDrops
	repeated func(id string) bool     // see AllowRepeatsOf
	misdated func(millis uint64) bool // see AllowMisdated
	clocks   *clocks                  // see WatchClocks
	counts   tally.Counts
	at       int
	faults   []error
	messages map[string]*message
	inOrder  []*message          // by first attempt
	lanes    map[lane][]*message // likewise, those that are known
	states   map[Device]*deviceState
	seqs     map[string]map[uint64]string // user -> seq -> id
	byOrder  map[direction]map[uint64]*message
	fell     map[direction]bool           // time has not risen with order
	read     map[Device]map[string]uint64 // device -> peer -> order
	groups   map[string]*group
	prekeys  map[prekey]*Claimed // nil until it is handed out
}

// NewChecker returns a Checker for the devices, which must all be linked before the first
// event.
func NewChecker(devices []Device) *Checker {
	j := &Checker{
		devices:  devices,
		counts:   tally.Counts{},
		fell:     map[direction]bool{},
		messages: map[string]*message{},
		lanes:    map[lane][]*message{},
		states:   map[Device]*deviceState{},
		seqs:     map[string]map[uint64]string{},
		byOrder:  map[direction]map[uint64]*message{},
		read:     map[Device]map[string]uint64{},
		groups:   map[string]*group{},
		prekeys:  map[prekey]*Claimed{},
	}
	for _, d := range devices {
		j.states[d] = &deviceState{seen: map[uint64]*message{}, order: map[direction]uint64{}, receipts: map[string]Receipt{}}
		j.read[d] = map[string]uint64{}
		j.seqs[d.User] = map[uint64]string{}
	}
	return j
}

func (j *Checker) check(e Event) {
	switch e := e.(type) {
	case Connecting:
		j.begin(e.Device, e.Conn, e.Acked)
		j.acking(e.Device, e.Acked)
	case Resuming:
		j.begin(e.Device, e.Conn, max(e.After, j.states[e.Device].durable))
	case Drained:
		j.drained(e)
	case Skipped:
		if j.states[e.Device].skipped += e.Count; !j.drops {
			j.fault("%s: %d entries were skipped, though no mailbox can be full", e.Device, e.Count)
		}
	case Sending:
		j.sending(e)
	case Sent:
		j.sent(e)
	case Refused:
		j.refused(e)
	case Delivered:
		j.delivered(e)
	case Acking:
		j.acking(e.Device, e.Seq)
	case Acked:
		j.states[e.Device].durable = max(j.states[e.Device].durable, e.Seq)
	case Reading:
		j.reading(e)
	case Receipt:
		j.receipt(e)
	case GroupEvent:
		j.groupEvent(e)
	case Uploading:
		j.uploading(e)
	case Claimed:
		j.claimed(e)
	case ChangingMember:
		g := j.group(e.Group)
		g.asked[e.Device] = g.top
	case ChangedMember:
		g := j.group(e.Group)
		j.answered(g, fmt.Sprintf("the change of member %s was confirmed", e.User), e.User, e.Member, g.asked[e.Device])
	}
}

func (j *Checker) refused(e Refused) {
	m := j.message(e.ID)
	m.refusals++
	m.over = !e.Retryable
	switch {
	case m.known && m.refusals >= m.attempts:
		j.fault("%s was accepted, though every attempt was refused", e.ID)
	case m.known && m.over:
		j.fault("%s was accepted, though it was refused for good", e.ID)
	}
	if IsGroup(m.to) && e.Code == "permission_denied" {
		j.answered(j.group(m.to), fmt.Sprintf("%s was refused as a non-member's", e.ID), m.by.User, false, m.top)
	}
}

func (j *Checker) fault(format string, args ...any) {
	j.faults = append(j.faults, fmt.Errorf("event %d: %s", j.at, fmt.Sprintf(format, args...)))
}

func (j *Checker) message(id string) *message {
	m := j.messages[id]
	if m == nil {
		m = &message{id: id, seqs: map[string]uint64{}, acked: map[string]bool{}, delivered: map[Device]Delivered{}, stored: map[string]int{}}
		j.messages[id] = m
	}
	return m
}

func (j *Checker) begin(d Device, conn int, floor uint64) {
	m := j.states[d]
	m.conn, m.began, m.floor, m.last = conn, j.at, floor, floor
}

// store records that the message is in the user's mailbox.
func (j *Checker) store(m *message, user string) {
	if _, ok := m.stored[user]; ok {
		return
	}
	m.stored[user] = j.at
	for _, d := range j.devices {
		if d.User == user && d != m.by {
			j.states[d].waiting = append(j.states[d].waiting, m)
		}
	}
}

// drained checks that this connection delivered everything that was stored for the device when
// it began.
func (j *Checker) drained(e Drained) {
	mk := j.states[e.Device]
	if e.Conn != mk.conn {
		j.fault("%s: drained on connection %d while %d is the newest", e.Device, e.Conn, mk.conn)
	}
	for _, m := range mk.waiting {
		if seq, ok := m.seqs[e.Device.User]; m.stored[e.Device.User] >= mk.began || ok && seq <= mk.floor {
			continue
		}
		if !j.counts.Passes(Redelivered, m.delivered[e.Device].Conn == mk.conn, j.ifDroppable(m, e.Device)) {
			j.fault("%s: drained without %s from %s, order %d, which was stored before and never acked", e.Device, m.id, m.by, m.order)
		}
	}
	j.countDropped(e.Device, mk.began)
}

func (j *Checker) sending(e Sending) {
	m := j.message(e.ID)
	if m.attempts == 0 {
		m.by, m.to, m.payload = e.Device, e.To, e.Payload
		m.position, m.begun, m.after = len(j.inOrder), j.at, j.states[e.Device].newest
		j.inOrder = append(j.inOrder, m)
		if IsGroup(m.to) {
			m.top = j.group(m.to).top
		}
	}
	m.attempts++
	m.before = m.known
}

// checkOrderAndTime compares an order and a time with those seen earlier for the id.
func (j *Checker) checkOrderAndTime(m *message, order, time uint64) {
	if !m.known {
		m.known, m.order, m.time = true, order, time
		if m.over {
			j.fault("%s was accepted, though it was refused for good", m.id)
		}
		dir := m.direction()
		if j.byOrder[dir] == nil {
			j.byOrder[dir] = map[uint64]*message{}
		}
		if other := j.byOrder[dir][order]; other != nil {
			j.fault("order %d from %s to %s given to %s and to %s", order, dir.from, dir.to, other.id, m.id)
		}
		j.byOrder[dir][order] = m
		j.afterDelivered(m)
		if m.change == "" {
			j.inLane(m)
		}
		j.inTime(dir, m)
		if IsGroup(m.to) {
			j.extendLog(j.group(m.to), order)
		}
		return
	}
	if order != m.order || time != m.time {
		j.fault("%s has order %d and time %d, before it had %d and %d", m.id, order, time, m.order, m.time)
	}
}

// AllowRepeats is for histories in which a connection may outlive a leader. Its gateway then
// repeats sends, so that a client's first attempt may be answered as a duplicate.
func (j *Checker) AllowRepeats() { j.AllowRepeatsOf(func(string) bool { return true }) }

// AllowRepeatsOf is like AllowRepeats, for histories that know which sends were passed on more than once.
func (j *Checker) AllowRepeatsOf(repeated func(id string) bool) { j.repeated = repeated }

func (j *Checker) sent(e Sent) {
	m := j.message(e.ID)
	if m.attempts == 0 {
		j.fault("sent for %s, which nobody sent", e.ID)
		return
	}
	if m.sent || m.before {
		j.counts.Ran(AcceptedOnce)
	}
	othersRefused := m.refusals >= m.attempts-1
	ifRepeated := tally.If(j.repeated != nil && j.repeated(e.ID), "a gateway may have repeated it")
	switch {
	case m.sent && !e.Duplicate:
		j.fault("%s was accepted again: a second sent that is not a duplicate", e.ID)
	case m.before && !e.Duplicate:
		j.fault("%s was accepted again: it had been delivered before this attempt, and its sent is not a duplicate", e.ID)
	case othersRefused && !j.counts.Passes(FirstIsNoDuplicate, !e.Duplicate, ifRepeated):
		j.fault("%s is said to be a duplicate, though no attempt before can have been accepted", e.ID)
	}
	if e.To != m.to {
		j.fault("sent for %s names conversation %s, it was sent to %s", e.ID, e.To, m.to)
	}
	j.checkOrderAndTime(m, e.Order, e.Time)
	m.sent = true
	if !IsGroup(m.to) { // members' mailboxes get it later
		j.store(m, m.to)
	}
}

func (j *Checker) delivered(e Delivered) {
	mk := j.states[e.Device]
	j.advance(e.Device, e.Conn, e.Seq, "deliver")
	m := j.messages[e.ID]
	if m == nil || m.attempts == 0 {
		j.fault("%s got %s, which nobody sent", e.Device, e.ID)
		return
	}
	j.consistent(m, e)
	j.checkOrderAndTime(m, e.Order, e.Time)
	if before, again := m.delivered[e.Device]; again {
		before.Conn = e.Conn
		if before != e {
			j.fault("%s got %s again, and different: %+v, then %+v", e.Device, e.ID, before, e)
		}
	} else {
		j.firstDelivery(mk, m, e)
	}
	m.delivered[e.Device] = e
	if m.change == "" && e.Time > mk.newest.time {
		mk.newest = newest{e.Time, m.begun, e.Conn}
	}
	if e.Seq > mk.floor {
		mk.unacked = append(mk.unacked, m)
	}
}

// advance checks a seq against what this connection had before.
func (j *Checker) advance(d Device, conn int, seq uint64, what string) {
	j.counts.Ran(SeqRises)
	mk := j.states[d]
	switch {
	case conn != mk.conn:
		j.fault("%s: %s on connection %d while %d is the newest", d, what, conn, mk.conn)
	case seq == 0:
		j.fault("%s: %s without a seq", d, what)
	case seq <= mk.floor:
		j.fault("%s: %s has seq %d again, it was to begin after %d", d, what, seq, mk.floor)
	case seq <= mk.last:
		j.fault("%s: %s has seq %d after %d on the same connection", d, what, seq, mk.last)
	}
	mk.last = max(mk.last, seq)
}

// consistent compares a delivery with the send.
func (j *Checker) consistent(m *message, e Delivered) {
	j.counts.Ran(Consistent)
	peer := m.by.User
	if e.Device.User == m.by.User || IsGroup(m.to) {
		peer = m.to
	}
	switch {
	case e.From != m.by:
		j.fault("%s got %s from %s, it was sent by %s", e.Device, m.id, e.From, m.by)
	case e.Device == m.by:
		j.fault("%s got its own %s", e.Device, m.id)
	case e.Device.User != m.to && e.Device.User != m.by.User && !IsGroup(m.to):
		j.fault("%s got %s, which is for %s", e.Device, m.id, m.to)
	case e.Peer != peer:
		j.fault("%s got %s in conversation %s, not %s", e.Device, m.id, e.Peer, peer)
	case e.Payload != m.payload:
		j.fault("%s got %s with another payload", e.Device, m.id)
	case m.refusals >= m.attempts:
		j.fault("%s got %s, of which every attempt was refused", e.Device, m.id)
	}
}

func (j *Checker) firstDelivery(mk *deviceState, m *message, e Delivered) {
	if e.Seq <= mk.first {
		j.fault("%s got %s with seq %d for the first time, after seq %d", e.Device, m.id, e.Seq, mk.first)
	}
	mk.first = max(mk.first, e.Seq)
	mk.seen[e.Seq] = m
	user := e.Device.User
	if before, ok := m.seqs[user]; ok && before != e.Seq {
		j.fault("%s has seq %d on %s, %d on another device of %s", m.id, e.Seq, e.Device, before, user)
	}
	m.seqs[user] = e.Seq
	j.store(m, user)
	if before, ok := j.seqs[user][e.Seq]; ok && before != m.id {
		j.fault("seq %d of %s is %s and %s", e.Seq, user, before, m.id)
	}
	j.seqs[user][e.Seq] = m.id
	dir := m.direction()
	if e.Order <= mk.order[dir] {
		j.fault("%s got order %d from %s to %s after order %d", e.Device, e.Order, dir.from, dir.to, mk.order[dir])
	}
	if user == m.to && !j.counts.Passes(NoGap, e.Order <= mk.order[dir]+1, j.ifDroppableBetween(e.Device, dir, mk.order[dir], e.Order)) {
		j.fault("%s got order %d from %s right after %d: a gap", e.Device, e.Order, dir.from, mk.order[dir])
	}
	if IsGroup(m.to) {
		j.firstInGroup(e.Device, m, mk.order[dir])
	}
	mk.order[dir] = max(mk.order[dir], e.Order)
}

// acking records an ack or a hello.acked up to seq.
func (j *Checker) acking(d Device, seq uint64) {
	mk := j.states[d]
	mk.acked = max(mk.acked, seq)
	kept := mk.unacked[:0]
	for _, m := range mk.unacked {
		if m.delivered[d].Seq <= seq {
			m.acked[d.User] = true
			if g := j.groups[m.to]; g != nil {
				g.acked[d.User] = max(g.acked[d.User], m.order)
			}
		} else {
			kept = append(kept, m)
		}
	}
	mk.unacked = kept
	mk.waiting = slices.DeleteFunc(mk.waiting, func(m *message) bool {
		had, ok := m.delivered[d]
		return ok && had.Seq <= seq
	})
}

func (j *Checker) reading(e Reading) {
	j.read[e.Device][e.Peer] = max(j.read[e.Device][e.Peer], e.Order)
}

// readBy returns the highest order in the conversation with peer that a device of user, other
// than except, has marked as read.
func (j *Checker) readBy(user, peer string, except Device) uint64 {
	var highest uint64
	for _, d := range j.devices {
		if d.User == user && d != except {
			highest = max(highest, j.read[d][peer])
		}
	}
	return highest
}

func (j *Checker) receipt(e Receipt) {
	j.advance(e.Device, e.Conn, e.Seq, "receipt")
	mk := j.states[e.Device]
	key := e.Peer + " by " + e.By
	before, had := mk.receipts[key]
	if had && e.Seq > before.Seq && (e.Delivered < before.Delivered || e.Read < before.Read) {
		j.fault("%s: receipt of %s fell from delivered %d, read %d to %d, %d", e.Device, key, before.Delivered, before.Read, e.Delivered, e.Read)
	}
	mk.receipts[key] = e
	own := e.By == e.Device.User
	if !own && e.By != e.Peer {
		j.fault("%s: receipt in the conversation with %s by %s", e.Device, e.Peer, e.By)
		return
	}
	if own {
		if most := j.readBy(e.By, e.Peer, Device{}); e.Read > most {
			j.fault("%s: receipt says own devices read up to %d of %s, they said %d", e.Device, e.Read, e.Peer, most)
		}
		return
	}
	if IsGroup(e.Peer) {
		j.groupReceipt(e)
		return
	}
	j.counts.Ran(ReceiptNotEarly)
	read := j.readBy(e.By, e.Device.User, Device{})
	if e.Read > read {
		j.fault("%s: early receipt: %s read up to %d, but its devices said %d", e.Device, e.By, e.Read, read)
	}
	orders := j.byOrder[direction{e.Device.User, e.By}]
	for o := before.Delivered + 1; o <= e.Delivered; o++ {
		if m := orders[o]; m == nil || !m.acked[e.By] && o > read {
			j.fault("%s: early receipt: delivered to %s up to %d, but none of its devices acked order %d", e.Device, e.By, e.Delivered, o)
			break
		}
	}
}

// inLane checks FIFO order per sending device, now that one more message's order is known.
func (j *Checker) inLane(m *message) {
	l := lane{m.by, m.to}
	known := j.lanes[l]
	at, _ := slices.BinarySearchFunc(known, m, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	known = slices.Insert(known, at, m)
	j.lanes[l] = known
	for i := max(at, 1); i <= at+1 && i < len(known); i++ {
		if p, n := known[i-1], known[i]; !j.counts.Passes(SendersOrder, p.order <= n.order) {
			j.fault("%s sent %s before %s to %s, but their orders are %d and %d", m.by, p.id, n.id, m.to, p.order, n.order)
		}
	}
}

// complete checks what must have happened once the system is at rest.
func (j *Checker) complete() {
	for _, d := range j.devices {
		j.countDropped(d, j.at)
	}
	for _, m := range j.inOrder {
		if m.over {
			continue
		}
		if !m.sent {
			j.fault("%s was never answered with sent", m.id)
			continue
		}
		for _, d := range j.devices {
			if d == m.by || IsGroup(m.to) || (d.User != m.to && d.User != m.by.User) {
				continue
			}
			if _, ok := m.delivered[d]; !j.counts.Passes(NothingLost, ok, j.ifDroppable(m, d)) {
				j.fault("lost: %s from %s to %s, order %d, was sent but never reached %s", m.id, m.by, m.to, m.order, d)
			}
		}
	}
	dirs := slices.SortedFunc(maps.Keys(j.byOrder), func(a, b direction) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
	})
	for _, dir := range dirs {
		top := uint64(len(j.byOrder[dir]))
		for o := uint64(1); o <= top; o++ {
			if j.byOrder[dir][o] == nil {
				j.fault("orders from %s to %s have a hole at %d of %d", dir.from, dir.to, o, top)
				break
			}
		}
		if IsGroup(dir.to) {
			continue
		}
		read := j.readBy(dir.to, dir.from, Device{})
		for _, d := range j.devices {
			if d.User == dir.to {
				j.ownReadMark(d, dir.from)
			}
			if d.User != dir.from {
				continue
			}
			if r := j.states[d].receipts[dir.to+" by "+dir.to]; !j.counts.Passes(LastReceipt, r.Delivered == top && r.Read == read) {
				j.fault("%s: last receipt of %s says delivered %d, read %d; it should be %d, %d", d, dir.to, r.Delivered, r.Read, top, read)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(j.groups)) {
		j.completeGroup(j.groups[id])
	}
}

// ownReadMark checks that a device knows how far its user has read a conversation.
func (j *Checker) ownReadMark(d Device, peer string) {
	read := j.readBy(d.User, peer, Device{})
	if had := max(j.read[d][peer], j.states[d].receipts[peer+" by "+d.User].Read); had < read {
		j.fault("%s: another device of its user read up to %d of %s, and it knows of %d", d, read, peer, had)
	}
}
