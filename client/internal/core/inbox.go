package core

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// item is one event on its way to the application.
type item struct {
	event     Event
	seq       uint64 // of an entry
	size      int
	id        string   // key of a message's id
	marks     []Record // to write with the cursor
	pos       uint64   // of the message in the outbox whose result it is
	droppable bool     // may be dropped when there are too many
	checked   bool     // the cipher has seen it
	decrypted bool     // it is the cipher's Next

	// Set for an entry of a channel.
	channel *subscription
	order   uint64
}

// inbox is what the application has not taken yet.
type inbox struct {
	env      *env
	conn     *connection
	outbox   *outbox
	channels *channels

	items    []item
	current  *item // returned by Fetch, not taken yet
	fetching bool

	lending bool   // the last Fetch had Lend
	lent    []loan // in the order in which they were handed over
	tickets uint64
	done    map[uint64]bool // entries beyond the cursor that are taken

	botRecords map[string][]byte // see KeyBot

	pending   int // entries in items
	bytes     int // and their size
	droppable int
	cursor    uint64 // taken
	received  uint64 // highest seq that ever got into items

	ids  map[string]bool // of messages seen
	ring [seenSlots]string
	slot int

	marks marks

	ackAt time.Time
	taken int // entries since the last ack

	held     bool // reading is paused
	heldWith int  // pending when heldAt was set
	heldAt   time.Time
	lagging  bool // this connection's entries are dropped until the inbox is empty
}

// idKey identifies a message. It includes the sender, so that one user cannot
// suppress another's message by using its id first. It includes the group, because
// the server accepts an id once in each conversation, and one sender can reach this user
// through several.
func idKey(d *clientpb.Deliver) string {
	key := d.GetFrom().GetUser() + "\x00" + d.GetId()
	if group := d.GetConversation().GetGroup(); group != "" {
		key += "\x00" + group
	}
	return key
}

// eventKey identifies a group event. It includes the time, because a server that was
// restored from a backup uses orders again.
func eventKey(e *clientpb.GroupEvent) string {
	return fmt.Sprintf("%s\x00%d.%d", e.GetGroup(), e.GetOrder(), e.GetTime())
}

// entry queues a mailbox entry. Entries arrive in seq order.
func (in *inbox) entry(seq uint64, size int, id string, e Event) {
	if in.lagging {
		return
	}
	in.conn.session.delivered = max(in.conn.session.delivered, seq)
	if seq <= in.received || seq <= in.cursor {
		// An earlier connection delivered it. If it has been taken since, this
		// connection may ack it only now.
		if in.ackAt.IsZero() && in.ackable() > in.conn.session.acked {
			in.ackAt = in.env.now.Add(in.env.cfg.AckDelay)
		}
		return
	}
	in.received = seq
	e, records := in.marks.reconcile(in.env, seq, e)
	if e == nil || id != "" && in.ids[id] {
		e, id = nil, "" // already shown under another seq: only advance the cursor
	}
	if id != "" {
		in.remember(id)
	}
	if in.done[seq] {
		e = nil
	}
	in.items = append(in.items, item{event: e, seq: seq, size: size, id: id, marks: records})
	in.pending++
	in.bytes += size
}

// remember an id in memory; it is written when it is taken.
func (in *inbox) remember(id string) {
	delete(in.ids, in.ring[in.slot])
	in.ring[in.slot] = id
	in.ids[id] = true
	in.slot = (in.slot + 1) % seenSlots
}

// ephemeralEvent queues what may be lost. The oldest such event goes first.
func (in *inbox) ephemeralEvent(e Event) {
	if in.droppable >= ephemeralHigh {
		for i := range in.items {
			if in.items[i].droppable {
				in.items = append(in.items[:i], in.items[i+1:]...)
				in.droppable--
				break
			}
		}
	}
	in.items = append(in.items, item{event: e, droppable: true})
	in.droppable++
}

// request handles the application's calls for events, also after the machine has stopped.
func (in *inbox) request(call Input) {
	switch call := call.(type) {
	case Fetch:
		in.take()
		in.fetching, in.lending = true, call.Lend
	case Finish:
		in.finish(call.Ticket)
		in.env.do(Done{})
	case Unfetch:
		in.fetching = false
	case Take:
		in.take()
		in.env.do(Done{})
	case Return:
		in.giveBack()
	}
}

// deliver gives the next event to a waiting Fetch.
func (in *inbox) deliver() {
	if in.fetching && in.mustWait() {
		if i := slices.IndexFunc(in.items, explainsWait); i >= 0 {
			in.handOver(in.remove(i))
		}
	}
	for in.fetching && !in.mustWait() && !in.deliverDecrypted() {
		if len(in.items) == 0 || !in.checkFirst() {
			break
		}
		if it := in.remove(0); it.event == nil {
			in.skip(it)
		} else {
			in.handOver(it)
		}
	}
	if in.fetching && in.conn.state == stopped {
		in.fetching = false
		in.env.do(Deliver{})
	}
	in.resumeIfDrained()
}

// mustWait reports whether events are held back: until the oldest lent one is finished, or until
// the messages by which handlers have exceeded QueueLimit are sent.
func (in *inbox) mustWait() bool {
	if in.conn.state == stopped {
		return in.lending // a handler could not answer any more
	}
	return len(in.lent) >= MaxLent || in.outbox.undecided-in.outbox.excused() > in.env.cfg.QueueLimit
}

// explainsWait reports whether an event says why messages are not sent. It is never held back.
func explainsWait(it item) bool {
	switch it.event.(type) {
	case *Changed, *Delay:
		return true
	}
	return false
}

// isHandling reports whether the application has an event that it may be answering.
func (in *inbox) isHandling() bool {
	if in.current == nil {
		return len(in.lent) > 0
	}
	switch in.current.event.(type) {
	case *clientpb.Deliver, *clientpb.Post, *clientpb.GroupEvent:
		return true
	}
	return in.current.decrypted
}

func (in *inbox) remove(i int) item {
	it := in.items[i]
	copy(in.items[1:], in.items[:i])
	in.items[0] = item{}
	in.items = in.items[1:]
	if it.seq != 0 {
		in.pending--
		in.bytes -= it.size
	}
	if it.droppable {
		in.droppable--
	}
	return it
}

// take notes that the event handed over last is taken.
func (in *inbox) take() {
	if it := in.current; it != nil {
		in.current = nil
		in.record(*it)
	}
}

// record stores that an item is taken.
func (in *inbox) record(it item) {
	if m, ok := it.event.(message); ok {
		in.env.purgeIfDeletion(m)
	}
	switch {
	case it.decrypted:
		in.env.cfg.Cipher.Take(0)
	case it.channel != nil:
		in.channels.taken(it)
	case it.pos != 0:
		in.outbox.settledTaken(it.pos)
	case it.seq != 0:
		in.cursor = it.seq
		records := []Record{{Key: keyCursor, Value: strconv.AppendUint(nil, it.seq, 10)}}
		if it.id != "" {
			records = append(records, in.seenRecord(it.id))
		}
		in.env.write(false, slices.Concat(records, it.marks, in.dropDone(it.seq))...)
		wait := in.env.cfg.AckDelay
		if _, ok := it.event.(*clientpb.Receipt); ok {
			wait *= receiptWaits
		}
		in.dueAck(wait)
	}
}

// giveBack makes the events that are not taken the next ones again.
func (in *inbox) giveBack() {
	if it := in.current; it != nil {
		in.current = nil
		in.putBack(*it)
	}
	in.recallLoans()
	in.env.do(Done{})
}

func (in *inbox) putBack(it item) {
	if it.decrypted { // the cipher still has it
		return
	}
	in.items = append([]item{it}, in.items...)
	if it.seq != 0 {
		in.pending++
		in.bytes += it.size
	}
	if it.droppable {
		in.droppable++
	}
}

// seenRecord writes an id into the slot that its seq gives it; slots wrap.
func (in *inbox) seenRecord(id string) Record {
	slot := in.cursor % seenSlots
	return Record{Key: fmt.Sprintf("%s%03d", keySeen, slot), Value: []byte(id)}
}

// receiptWaits multiplies the ack delay for receipts, because no user sees that ack.
// Sent alone, it would wake a phone's radio and sync its store for nothing.
const receiptWaits = 20

func (in *inbox) dueAck(wait time.Duration) {
	in.taken++
	at := in.env.now.Add(wait)
	if in.ackAt.IsZero() || at.Before(in.ackAt) {
		in.ackAt = at
	}
	if in.taken >= ackEvery {
		in.ackAt = in.env.now
		if in.conn.state == online || in.conn.state == leaving {
			in.ack()
		}
	}
}

// ack acknowledges the taken entries, after syncing the cursor.
func (in *inbox) ack() {
	in.ackAt = time.Time{}
	in.taken = 0
	if in.ackable() > in.conn.session.acked {
		in.env.write(true)
		in.sendAck()
	}
}

// ackable is the highest seq that was both taken and delivered by this connection.
func (in *inbox) ackable() uint64 {
	return min(in.cursor, in.conn.session.delivered)
}

func (in *inbox) sendAck() {
	if seq := in.ackable(); seq > in.conn.session.acked {
		in.conn.session.acked = seq
		in.conn.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Ack{Ack: &clientpb.Ack{Seq: seq}}}, refAck)
	}
}

// pauseIfFull pauses reading while the inbox is full.
func (in *inbox) pauseIfFull() {
	if in.conn.state < greeting || in.conn.state == stopped || in.held || in.lagging {
		return
	}
	if in.pending >= InboxHigh || in.bytes >= inboxBytes {
		in.held, in.heldAt, in.heldWith = true, in.env.now.Add(holdLimit), in.pending
		in.env.do(PauseReads{Conn: in.conn.id, On: true})
	}
}

// resumeIfDrained resumes reading when the application has caught up. If entries
// were dropped, it reconnects to fetch them again from the cursor.
func (in *inbox) resumeIfDrained() {
	switch {
	case in.held && in.pending <= InboxHigh/2 && in.bytes <= inboxBytes/2:
		in.unhold()
		in.conn.markAlive()
		in.env.do(PauseReads{Conn: in.conn.id, On: false})
	case in.lagging && in.pending == 0 && (in.current == nil || in.current.seq == 0):
		in.env.do(Hangup{Conn: in.conn.id, Orderly: true, Reason: "fetching what was dropped"})
		in.conn.disconnected()
		in.conn.attempts = 0
		in.conn.connect()
	}
}

// pauseExpired handles a slow application. Answers to sends must not wait for it, so
// reading resumes and entries are dropped for now. The pause continues instead if no
// send is in flight and the application is making progress.
func (in *inbox) pauseExpired() {
	if in.pending < in.heldWith && in.outbox.inFlight == 0 {
		in.heldAt, in.heldWith = in.env.now.Add(holdLimit), in.pending
		return
	}
	in.unhold()
	in.lagging = true
	in.conn.markAlive()
	in.env.do(PauseReads{Conn: in.conn.id, On: false})
	in.env.do(Log{Text: "the application is slow; dropping entries, to fetch them again when it catches up"})
}

func (in *inbox) unhold() { in.held, in.heldAt = false, time.Time{} }

// clear drops the unfetched events. The server still has the entries.
func (in *inbox) clear() { in.items, in.pending, in.bytes, in.droppable = nil, 0, 0, 0 }

// rewind resets the cursor, because the server's mailbox no longer matches it.
// Queued events are still shown, but do not advance the cursor.
func (in *inbox) rewind() {
	in.cursor, in.received, in.ackAt = 0, 0, time.Time{}
	for i := range in.items {
		in.items[i].seq = 0
	}
	if in.current != nil {
		in.current.seq = 0
	}
	for i := range in.lent {
		in.lent[i].seq = 0
	}
	in.pending, in.bytes = 0, 0
	in.marks.drop(in.env, len(in.marks)) // such a server gives orders again
	in.env.write(true, append(in.dropDone(math.MaxUint64), Record{Key: keyCursor, Value: []byte("0")})...)
}

// forget drops the cursor and the queued entries, for a new device.
func (in *inbox) forget() {
	kept := in.items[:0]
	for _, it := range in.items {
		if it.seq == 0 {
			kept = append(kept, it)
		}
	}
	in.items, in.pending, in.bytes = kept, 0, 0
	if in.current != nil {
		in.current.seq = 0
	}
	for i := range in.lent {
		in.lent[i].seq, in.lent[i].decrypted = 0, false // the cipher starts anew too
	}
	in.cursor, in.received, in.ackAt, in.lagging = 0, 0, time.Time{}, false
	in.marks.drop(in.env, len(in.marks))
	in.env.write(false, append(in.dropDone(math.MaxUint64), Record{Key: keyCursor})...)
}
