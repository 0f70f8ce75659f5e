package core

import (
	"errors"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Fixed limits.
const (
	InboxHigh        = 1024             // entries that wait for the application; past it, nothing more is read
	inboxBytes       = 8 << 20          // and their payloads
	ephemeralHigh    = 256              // other events; past it, the oldest is dropped
	window           = 32               // unanswered sends per conversation, and unsynced results; see transmit
	holdLimit        = 3 * time.Second  // longest read pause; then entries are dropped and fetched again later
	ackEvery         = 64               // most entries taken before an ack is sent
	probeLimit       = 5 * time.Second  // for a sign of life after Wake
	greetLimit       = 15 * time.Second // from dialling to welcome
	readKept         = 30 * time.Second // a read mark counts as delivered if its connection lives this long
	leaveLimit       = 10 * time.Second // for the server to close after goAway
	tokenTries       = 3                // tokens refused in a row
	renewPause       = time.Second      // between two renewals of a token
	seenSlots        = 256              // ids remembered
	readsKept        = 1024             // conversations with a read mark that may need resending
	silentAfter      = 2                // heartbeats
	lateHelloTimeout = time.Minute      // how long an unanswered hello may still reach the server
	stableAfter      = 5 * time.Second  // a connection that lived this long resets the backoff
)

// Config of a machine.
type Config struct {
	User                string // may be empty with a source
	HasPassword         bool
	HasSource           bool
	ClientName          string
	Heartbeat           time.Duration
	QueueLimit          int
	AckDelay            time.Duration
	Backoff, MaxBackoff time.Duration
	Cipher              Cipher // nil without encryption
}

// Errors of Queued and Said.
var (
	ErrFull      = errors.New("the outbox is full")
	ErrUnread    = errors.New("too many results are unfetched; call Next or Receive")
	ErrDuplicate = errors.New("a message with this id is queued already")
	ErrStopped   = errors.New("stopped")
	ErrOffline   = errors.New("no connection")
)

// Refusal is an error that the server would send, found before it was asked.
type Refusal struct{ Answer *clientpb.Error }

func (r *Refusal) Error() string { return r.Answer.GetCode() + ": " + r.Answer.GetMessage() }

type state uint8

const (
	backoff state = iota
	asking
	dialling
	greeting
	online
	leaving
	stopped
)

func (s state) String() string {
	return [...]string{"backoff", "asking", "dialling", "greeting", "online", "leaving", "stopped"}[s]
}

// Machine is a client's state. Only its owner's goroutine may use it.
type Machine struct {
	cfg  Config
	now  time.Time
	roll float64 // random in [0,1), new at each step
	out  []Effect

	dirty bool // something was written and not synced

	state state
	why   StopReason
	err   error // why it is not online
	phase Phase // as last reported

	// identity and tokens
	device   device
	used     string // the token of this connection
	asked    AuthMethod
	refusals int // tokens refused in a row
	renewAt  time.Time
	renewing bool // a renewal is under way while online

	// connection
	conn           uint64
	retryAt        time.Time
	deadline       time.Time // greeting, leaving
	attempts       int
	alternates     []string
	endpoints      endpoints
	awayUntil      time.Time
	node           string
	lateHelloUntil time.Time
	session        session
	limits         *clientpb.Limits

	outbox outbox
	inbox  inbox
	watch  []string
	reads  reads

	channels channels
	cipherAt time.Time // when the cipher wants a Flush
}

// New builds a machine from what its store holds. It does nothing before Start.
func New(cfg Config, records []Record) (*Machine, error) {
	m := &Machine{cfg: cfg, phase: Connecting, state: backoff}
	m.outbox.byID, m.outbox.lanes = map[string]*entry{}, map[string]*lane{}
	m.inbox.ids, m.inbox.marks = map[string]bool{}, marks{}
	m.reads.by = map[string]*read{}
	m.channels.by = map[string]*subscription{}
	if err := m.load(records); err != nil {
		return nil, err
	}
	return m, nil
}

// Start begins to connect.
func (m *Machine) Start(now time.Time, roll float64) []Effect {
	m.begin(now, roll)
	m.planRenewal()
	m.connect()
	return m.end()
}

func (m *Machine) end() []Effect {
	m.bindCipher()
	if m.state != stopped {
		m.pump()
	}
	m.deliver()
	for m.flushCipher() && m.state != stopped {
		m.pump()
	}
	if m.inbox.fetching { // the flush may have released a message
		m.deliverDecrypted()
	}
	return m.out
}

// Step takes one input at a time. roll is random in [0,1).
func (m *Machine) Step(now time.Time, roll float64, in Input) []Effect {
	m.begin(now, roll)
	if m.state == stopped {
		m.afterStop(in)
		return m.end()
	}
	switch in := in.(type) {
	case Tick:
		m.tick()
	case Queue:
		m.queue(in)
	case Abandon:
		m.abandon(in.Call)
	case Fetch:
		m.take()
		m.inbox.fetching = true
	case Unfetch:
		m.inbox.fetching = false
	case Take:
		m.take()
		m.do(Done{})
	case Return:
		m.giveBack()
	case Read:
		m.read(in)
	case Typing:
		m.ephemeral(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Typing{Typing: &clientpb.Typing{Conversation: in.Conversation, On: in.On}}}, refTyping)
	case Signal:
		m.ephemeral(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_SignalTo{SignalTo: &clientpb.SignalTo{To: in.To, Bytes: in.Bytes, Wake: in.Wake}}}, refSignal)
	case Watch:
		m.watch = in.Users
		m.sendWatch()
		m.do(Done{})
	case Subscribe:
		m.subscribe(in)
	case Unsubscribe:
		m.unsubscribe(in.Group)
	case Wake:
		m.wake()
	case Resume:
		m.outbox.resumeLanes()
		m.flushCipher()
		m.write(true)
		m.do(Done{})
	default:
		m.network(in)
	}
	return m.end()
}

// network handles inputs from connections and token requests.
func (m *Machine) network(in Input) {
	switch in := in.(type) {
	case Token:
		m.token(in)
	case NoToken:
		m.noToken(in)
	case Nodes:
		m.nodes(in.Endpoints)
	case Dialled:
		if in.Conn == m.conn && m.state == dialling {
			m.hello()
		}
	case Frames:
		if in.Conn == m.conn && m.state >= greeting {
			m.frames(in.Frames)
		}
	case Pinged:
		if in.Conn == m.conn {
			m.markAlive()
		}
	case Lost:
		if in.Conn == m.conn && m.state >= dialling {
			m.lost(in.Code, in.Err)
		}
	case Close:
		m.close()
	case Broken:
		m.stop(StoreBroken, in.Err)
	}
}

// afterStop answers calls that arrive after the machine stopped.
func (m *Machine) afterStop(in Input) {
	switch in := in.(type) {
	case Queue:
		m.do(Queued{Err: ErrStopped})
	case Fetch:
		m.take()
		m.inbox.fetching = true
	case Unfetch:
		m.inbox.fetching = false
	case Take:
		m.take()
		m.do(Done{})
	case Return:
		m.giveBack()
	case Read, Typing, Signal, Watch, Subscribe, Unsubscribe, Resume:
		m.do(Done{Err: ErrStopped})
	case Close:
		m.do(Write{Sync: true})
	default:
		_ = in
	}
}

// Next is when Tick is wanted; zero for never.
func (m *Machine) Next() time.Time {
	var next time.Time
	sooner := func(t time.Time) {
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	if m.state != stopped {
		sooner(m.cipherAt)
	}
	switch m.state {
	case backoff:
		sooner(m.retryAt)
	case greeting, dialling:
		sooner(m.deadline)
	case online, leaving:
		if m.state == leaving {
			sooner(m.deadline)
		}
		sooner(m.silenceDeadline())
		sooner(m.renewAt)
		sooner(m.inbox.ackAt)
		sooner(m.inbox.heldAt)
		sooner(m.session.watchAt)
		sooner(m.channels.askAt)
		if m.state == online {
			sooner(m.reads.next())
		}
		sooner(m.sendable())
	}
	return next
}

// tick runs the timers that are due.
func (m *Machine) tick() {
	switch m.state {
	case backoff:
		if !m.now.Before(m.retryAt) {
			m.connect()
		}
	case dialling, greeting:
		if !m.now.Before(m.deadline) {
			m.drop("no welcome in time")
		}
	case leaving:
		if !m.now.Before(m.deadline) {
			m.drop("the server sent goAway but did not close the connection")
			return
		}
		m.tickOnline()
	case online:
		m.tickOnline()
	}
}

func (m *Machine) tickOnline() {
	if due(m.now, m.silenceDeadline()) {
		m.onSilence()
		if m.state < online {
			return
		}
	}
	if due(m.now, m.inbox.heldAt) {
		m.pauseExpired()
	}
	if due(m.now, m.renewAt) {
		m.renew()
	}
	if due(m.now, m.inbox.ackAt) {
		m.ack()
	}
	if due(m.now, m.session.watchAt) {
		m.sendWatch()
	}
	if due(m.now, m.channels.askAt) {
		m.askChannels()
	}
	m.keepReads()
}

func due(now, at time.Time) bool { return !at.IsZero() && !now.Before(at) }

// close syncs the cursor and acknowledges it.
func (m *Machine) close() {
	m.do(Write{Sync: true})
	if m.state == online || m.state == leaving {
		m.sendAck()
	}
	m.stop(Closed, nil)
	m.inbox.clear()
}
