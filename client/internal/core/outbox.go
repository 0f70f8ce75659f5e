package core

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// entry is a message from Queue until its result is known and taken.
type entry struct {
	pos       uint64 // position in the queue; its key in the store
	send      *clientpb.Send
	queuedAt  time.Time       // zero if an earlier run queued it
	refusal   *clientpb.Error // while that result waits to be taken
	call      uint64          // the waiting caller; 0 if an event reports the result
	reply     bool            // see Queue
	inFlight  bool            // sent on this connection, not answered
	settled   bool            // its result waits to be taken
	own       bool            // the cipher sent it, so the application does not know of it
	tried     bool            // it may have been transmitted
	encrypted bool            // as it was last transmitted
	blocks    bool            // on this connection, the server may take no other message of its lane first
}

// lane is the undecided messages of one conversation, in order.
type lane struct {
	key      string
	list     []*entry
	inFlight int
	held     bool      // after a retryable error: wait for all answers, then resend from the start
	resume   time.Time // and not before
	tries    int
	queued   bool // in outbox.runnable
	sealing  bool // it waits for the cipher
	// stalled is updated on each retryable refusal. It is set if the mailbox is full, if the refusal is for a quarantine,
	// or if the conversation is still unavailable after stalledAfter tries.
	stalled  bool
	full     bool // the recipient's mailbox was full, and has accepted nothing since
	accepted bool // the last answer on this connection was "sent"
	// ahead is set while the last message sent has a payload for each device. The next waits for an
	// answer if the whole outbox has that many in flight. See pace.
	ahead int
}

// outbox is every message without a result, or with one that was not taken.
type outbox struct {
	env   *env
	conn  *connection
	inbox *inbox

	next      uint64
	byID      map[string]*entry
	settled   map[uint64]string // pos -> id
	lanes     map[string]*lane
	runnable  []*lane // lanes that may have something to send, each once
	waiting   []*lane // those that are held
	undecided int     // without those of the cipher
	own       int     // those of the cipher
	inFlight  int
}

func laneKey(c *clientpb.Conversation) string {
	if g := c.GetGroup(); g != "" {
		return "g:" + g
	}
	return "u:" + c.GetUser()
}

// queue puts a message into the outbox, and on disk first.
func (o *outbox) queue(in Queue) {
	unsentLimit, totalLimit := o.env.cfg.QueueLimit, 2*o.env.cfg.QueueLimit
	if o.inbox.isHandling() { // the inbox slows the handler down instead; see mustWait
		unsentLimit, totalLimit = unsentLimit+handlerRoom, totalLimit+handlerRoom
	}
	excused := o.excused()
	switch {
	case o.byID[in.Send.GetId()] != nil:
		o.env.do(Queued{ID: in.Send.GetId(), Err: ErrDuplicate})
		return
	case o.undecided-excused >= unsentLimit:
		o.env.do(Queued{ID: in.Send.GetId(), Err: ErrFull})
		return
	case len(o.byID)-o.own-excused >= totalLimit:
		o.env.do(Queued{ID: in.Send.GetId(), Err: ErrUnread})
		return
	}
	if e := o.tooLarge(in.Send); e != nil { // better now than later
		o.env.do(Queued{ID: in.Send.GetId(), Err: &Refusal{Answer: e}})
		return
	}
	o.next++
	e := &entry{pos: o.next, send: in.Send, call: in.Call, reply: in.Reply}
	value, err := pendingValue(in.Send, nil)
	if err != nil {
		o.env.do(Queued{ID: in.Send.GetId(), Err: err})
		return
	}
	o.env.write(true, Record{Key: outKey(e.pos), Value: value})
	o.add(e)
	o.env.do(Queued{ID: in.Send.GetId()})
	l := o.lanes[laneKey(in.Send.GetTo())]
	if before := o.byID[in.After]; before != nil && concernsConversation(before.refusal) {
		o.refuse(l, e, before.refusal)
	}
	o.releaseReplies(l)
	if o.conn.state == online {
		o.inbox.ack() // piggybacked: the message's sync covers the cursor too
	}
}

func (o *outbox) add(e *entry) {
	o.byID[e.send.GetId()] = e
	key := laneKey(e.send.GetTo())
	l := o.lanes[key]
	if l == nil {
		l = &lane{key: key}
		o.lanes[key] = l
	}
	e.own, e.queuedAt = IsOwn(e.send), o.env.now
	l.list = slices.Insert(l.list, l.place(e), e)
	if e.own {
		o.own++
	} else {
		o.undecided++
	}
	o.enqueue(l)
}

func (o *outbox) enqueue(l *lane) {
	if !l.queued {
		l.queued = true
		o.runnable = append(o.runnable, l)
	}
}

// tooLarge checks a message against the server's limits. Before the first welcome
// they are unknown and everything passes, so transmit checks again. A message above
// limits.message would end every connection that it is sent on.
func (o *outbox) tooLarge(s *clientpb.Send) *clientpb.Error {
	var parts int
	for _, p := range s.GetPayloads() {
		parts += len(p.GetPayload())
	}
	payload, all, message := int(o.conn.limits.GetPayload()), int(o.conn.limits.GetDevicePayloads()), int(o.conn.limits.GetMessage())
	var text string
	switch {
	case payload > 0 && len(s.GetPayload()) > payload:
		text = "send.payload: larger than the server's limit"
	case all > 0 && parts > all:
		text = "send.payloads: together larger than the server's limit"
	case message > 0 && jsonSize(s, parts) > message:
		text = "send: larger than the server's message limit"
	default:
		return nil
	}
	no := false
	return &clientpb.Error{Id: s.GetId(), Code: "payload_too_large", Message: text, Retryable: &no}
}

// jsonSize bounds the size of a send in the larger encoding.
func jsonSize(s *clientpb.Send, parts int) int {
	bytes := len(s.GetPayload()) + parts
	return (proto.Size(s)-bytes)*2 + 64*(len(s.GetPayloads())+1) + bytes*4/3 + 512
}

// pump sends what may be sent: one message of each lane in turn.
func (o *outbox) pump() {
	if o.conn.state != online {
		return
	}
	o.refill()
	o.resume(o.env.now)
	for len(o.runnable) > 0 && o.conn.state == online {
		if lim := int(o.conn.limits.GetInFlight()); lim > 0 && o.inFlight >= lim || o.conn.session.bucket < 1 {
			return
		}
		l := o.runnable[0]
		o.runnable = o.runnable[1:]
		l.queued = false
		switch e := o.first(l); {
		case e != nil:
			o.transmit(l, e)
			o.enqueue(l)
		case len(l.list) == 0:
			delete(o.lanes, l.key)
		}
	}
}

// resume makes the lanes runnable whose hold has ended.
func (o *outbox) resume(now time.Time) {
	still := o.waiting[:0]
	for _, l := range o.waiting {
		switch {
		case !l.held:
		case l.inFlight > 0 || now.Before(l.resume):
			still = append(still, l)
		default:
			l.held = false
			o.enqueue(l)
		}
	}
	o.waiting = still
}

// first is the message of a lane that goes out now, if one does.
func (o *outbox) first(l *lane) *entry {
	lim := window
	if theirs := int(o.conn.limits.GetInFlightPerConversation()); theirs > 0 {
		lim = min(lim, theirs)
	}
	if l.ahead > 0 && o.inFlight >= l.ahead {
		lim = 1
	}
	if l.held || l.sealing || l.inFlight >= lim || l.inFlight >= len(l.list) {
		return nil
	}
	return l.list[l.inFlight] // messages in flight come first
}

// transmit sends a message. The server remembers 64 ids per device and conversation,
// so no more may ever be resent. That includes the messages in flight, and those
// whose result a power cut would erase here.
func (o *outbox) transmit(l *lane, e *entry) {
	wire, refusal := e.send, o.tooLarge(e.send)
	if sealer := o.env.cfg.sealer(); sealer != nil && refusal == nil {
		if wire, refusal = sealer.Seal(e.send, e.queuedAt); wire != nil {
			refusal = o.tooLarge(wire)
		}
	}
	if refusal.GetRetryable() {
		l.held, o.waiting = true, append(o.waiting, l)
		o.delay(l, e, refusal)
		return
	}
	if refusal != nil {
		o.refuse(l, e, refusal)
		return
	}
	if l.sealing = wire == nil; l.sealing {
		return
	}
	if wire != e.send && o.env.cfg.Cipher != nil {
		e.encrypted = wire.GetKind() != e.send.GetKind() || !bytes.Equal(wire.GetPayload(), e.send.GetPayload())
		o.env.do(Write{Sync: true}) // the step's flush stores the used keys, before the frame leaves
	}
	if wire.GetKnownDevice() != 0 && !o.conn.checksDevice {
		wire = proto.CloneOf(wire)
		wire.KnownDevice = 0
	}
	o.pace(l, e, wire)
	e.inFlight, e.tried, e.blocks = true, true, false
	l.inFlight++
	o.inFlight++
	o.conn.session.bucket--
	o.conn.sendFrame(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Send{Send: wire}}, refSend)
}

// refuse settles a message that this client will not transmit. If the application may send the message
// again later, the conversation's later messages fail too, so that the order holds.
func (o *outbox) refuse(l *lane, first *entry, x *clientpb.Error) {
	refused := []*entry{first}
	if !first.own && concernsConversation(x) {
		behind := slices.Clone(l.list[slices.Index(l.list, first):])
		refused = slices.DeleteFunc(behind, func(e *entry) bool { return e.own })
	}
	for _, e := range refused {
		refusal := proto.CloneOf(x)
		refusal.Id = e.send.GetId()
		o.settle(e, &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Error{Error: refusal}})
	}
	if slices.ContainsFunc(refused, func(e *entry) bool { return e.blocks }) {
		o.conn.drop("a message that the server waits for cannot be sent again")
	}
}

// refill refills the token bucket that keeps this client below the server's rate.
func (o *outbox) refill() {
	s := &o.conn.session
	r := o.conn.limits.GetSends()
	if r.GetPerSecond() <= 0 {
		s.bucket = 1 << 20
		return
	}
	s.bucket = min(float64(r.GetBurst()), s.bucket+r.GetPerSecond()*o.env.now.Sub(s.filled).Seconds())
	s.filled = o.env.now
}

// sendable is when a lane that waits may go on.
func (o *outbox) sendable() time.Time {
	var next time.Time
	if o.conn.state != online {
		return next
	}
	for _, l := range o.waiting {
		if l.held && l.inFlight == 0 && (next.IsZero() || l.resume.Before(next)) {
			next = l.resume
		}
	}
	if len(o.runnable) > 0 && o.conn.session.bucket < 1 {
		rate := o.conn.limits.GetSends().GetPerSecond()
		at := o.env.now.Add(time.Duration((1-o.conn.session.bucket)/rate*float64(time.Second)) + time.Millisecond)
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	return next
}

// ready restarts every lane on a new connection.
func (o *outbox) ready(now time.Time) {
	lanes := slices.SortedFunc(maps.Values(o.lanes), func(a, b *lane) int { return cmp.Compare(a.oldest(), b.oldest()) })
	for _, l := range lanes {
		l.held, l.resume = false, now
		o.enqueue(l)
	}
}

func (l *lane) oldest() uint64 {
	if len(l.list) == 0 {
		return 0
	}
	return l.list[0].pos
}

// answered notes that a message is no longer in flight.
func (o *outbox) answered(l *lane, e *entry) {
	e.inFlight = false
	l.inFlight--
	o.inFlight--
}

// unanswered marks all messages in flight for resending, after the connection ended.
func (o *outbox) unanswered() {
	for _, l := range o.lanes {
		for _, e := range l.list {
			e.inFlight, e.blocks = false, false
		}
		l.inFlight, l.held, l.accepted = 0, false, false
	}
	o.inFlight, o.waiting = 0, nil
}

func (o *outbox) sent(s *clientpb.Sent) {
	e := o.byID[s.GetId()]
	if e == nil || e.settled {
		return
	}
	o.settle(e, &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Sent{Sent: s}})
}

// sendRefused settles a permanently refused message. After a temporary refusal it
// holds the lane until all answers are in and a delay has passed.
func (o *outbox) sendRefused(x *clientpb.Error) {
	e := o.byID[x.GetId()]
	if e == nil || e.settled {
		return
	}
	outdated := o.env.cfg.Cipher != nil && namesOldDevices(x) || o.env.cfg.Guard != nil && x.GetReason() == "members_changed"
	if !x.GetRetryable() && !outdated {
		o.settle(e, &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Error{Error: x}})
		return
	}
	l := o.lanes[laneKey(e.send.GetTo())]
	if !e.inFlight {
		return
	}
	o.answered(l, e)
	o.enqueue(l)
	l.accepted, e.blocks = false, x.GetRetryable()
	if x.GetReason() == "out_of_order" && l.held {
		return // it follows from the one before
	}
	if !l.held {
		l.held, o.waiting = true, append(o.waiting, l)
	}
	if outdated {
		o.env.cfg.sealer().Mismatch(e.send)
	} else {
		o.delay(l, e, x)
	}
}

// delay sets when a held lane resumes, and tells the application why.
func (o *outbox) delay(l *lane, e *entry, x *clientpb.Error) {
	l.full = l.full || x.GetCode() == "mailbox_full"
	l.stalled = l.full || x.GetReason() == "quarantined" || x.GetCode() == "unavailable" && l.tries >= stalledAfter
	o.releaseReplies(l)

	wait := time.Duration(x.GetRetryAfterMs()) * time.Millisecond
	if wait == 0 || x.GetCode() != "rate_limited" {
		bound := min(o.env.cfg.MaxBackoff, o.env.cfg.Backoff<<min(l.tries, 20))
		wait = max(wait, time.Duration(float64(bound)*(0.5+0.5*o.env.roll)))
		l.tries++
	}
	if at := o.env.now.Add(wait); at.After(l.resume) {
		l.resume = at
	}
	if e.own {
		return
	}
	o.inbox.ephemeralEvent(&Delay{ID: x.GetId(), To: e.send.GetTo(), Refusal: x, Until: l.resume})
}

// stalledAfter is a number of refusals in a row, which take about half a minute.
const stalledAfter = 6

// ErrStalled answers the caller of a reply that stays queued for a stalled conversation.
var ErrStalled = errors.New("the conversation stays unavailable")

// releaseReplies unblocks the bot's handlers that wait for a stalled conversation, so that they can serve other conversations.
func (o *outbox) releaseReplies(l *lane) {
	if !l.held || !l.stalled {
		return
	}
	for _, e := range l.list {
		if e.reply && e.call != 0 {
			o.env.do(Answer{Call: e.call, Result: Result{ID: e.send.GetId(), To: e.send.GetTo(), Err: ErrStalled}})
			e.call = 0
		}
	}
}

// settle takes a message out of its lane, with its result.
func (o *outbox) settle(e *entry, result *clientpb.ServerFrame) {
	l := o.lanes[laneKey(e.send.GetTo())]
	for i, other := range l.list {
		if other == e {
			l.list = append(l.list[:i], l.list[i+1:]...)
			break
		}
	}
	if e.inFlight {
		o.answered(l, e)
	}
	if e.own {
		o.own--
	} else {
		o.undecided--
	}
	if l.accepted = result.GetSent() != nil; l.accepted {
		l.tries, l.full = 0, false
	}
	o.enqueue(l)
	o.report(e, result)
}

// report gives the result to the waiting caller, or stores it until its event is
// taken.
func (o *outbox) report(e *entry, frame *clientpb.ServerFrame) {
	o.env.unsynced++
	sync := o.env.unsynced >= window
	result := Result{ID: e.send.GetId(), To: e.send.GetTo(), Sent: frame.GetSent(), Refusal: frame.GetError(), Encrypted: e.encrypted, Kept: o.conn.history}
	result.describe(e.send)
	if o.env.cfg.Cipher != nil {
		o.env.cfg.Cipher.Settle(cmp.Or(result.Rewritten, e.send), result)
		o.inbox.keepOwnTimer(cmp.Or(result.Rewritten, e.send), result.Sent)
	}
	o.env.purgeIfDeletion(e.send)
	if e.own {
		delete(o.byID, result.ID)
		o.env.write(sync, Record{Key: outKey(e.pos)})
		return
	}
	if e.call != 0 {
		delete(o.byID, result.ID)
		o.env.write(sync, Record{Key: outKey(e.pos)})
		o.env.do(Answer{Call: e.call, Result: result})
		return
	}
	bare := &clientpb.Send{Id: result.ID, To: result.To}
	if result.Encrypted {
		bare.Kind = clientpb.Kind_ENCRYPTED
		bare.ProtoReflect().SetUnknown(result.Local)
	} else if result.Rewritten != nil {
		bare.Kind, bare.ReplyTo = e.send.GetKind(), e.send.GetReplyTo()
	}
	e.send, e.settled = bare, true
	if value, err := pendingValue(bare, frame); err == nil {
		o.env.write(sync, Record{Key: outKey(e.pos), Value: value})
	}
	o.settledEvent(e, result)
}

// describe sets r.Local for an encrypted message, or r.Rewritten for a plaintext message whose payload the server has
// rewritten. The server may not rewrite an encrypted message.
func (r *Result) describe(s *clientpb.Send) {
	if r.Encrypted {
		r.Local = s.ProtoReflect().GetUnknown()
	} else if payload := r.Sent.GetPayload(); payload != nil {
		r.Rewritten = proto.CloneOf(s)
		r.Rewritten.Payload, r.Rewritten.Payloads = payload, nil
	}
}

func (o *outbox) settledEvent(e *entry, result Result) {
	o.byID[result.ID], e.refusal = e, result.Refusal
	if o.settled == nil {
		o.settled = map[uint64]string{}
	}
	o.settled[e.pos] = result.ID
	o.inbox.items = append(o.inbox.items, item{event: &result, pos: e.pos})
}

// settledTaken deletes a message whose result the application has taken.
func (o *outbox) settledTaken(pos uint64) {
	delete(o.byID, o.settled[pos])
	delete(o.settled, pos)
	o.env.write(false, Record{Key: outKey(pos)})
}

// abandon turns a caller's pending result into an event.
func (o *outbox) abandon(call uint64) {
	for _, e := range o.byID {
		if e.call == call {
			e.call = 0
		}
	}
	o.env.do(Done{})
}

// release answers all waiting callers when the machine stops.
func (o *outbox) release(err error) {
	for id, e := range o.byID {
		if e.call != 0 {
			o.env.do(Answer{Call: e.call, Result: Result{ID: id, To: e.send.GetTo(), Err: err}})
			e.call = 0
		}
	}
}

// Unreported counts the messages that have no result, or a refusal that the application has not got.
func (m *Machine) Unreported() int {
	n, current := m.outbox.undecided, m.inbox.current
	for _, e := range m.outbox.byID {
		if e.refusal != nil && (current == nil || current.pos != e.pos) {
			n++
		}
	}
	return n
}

// Unsent are the messages without a result, in the order they were queued.
func (m *Machine) Unsent() []*clientpb.Send {
	var list []*entry
	for _, e := range m.outbox.byID {
		if !e.settled && !e.own {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, func(a, b *entry) int { return cmp.Compare(a.pos, b.pos) })
	sends := make([]*clientpb.Send, len(list))
	for i, e := range list {
		sends[i] = e.send
	}
	return sends
}
