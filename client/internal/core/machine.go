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
	handlerRoom      = 1 << 16          // messages and results by which a handler may exceed QueueLimit
	window           = 32               // unanswered sends per conversation, and unsynced results; see transmit
	holdLimit        = 3 * time.Second  // longest read pause; then entries are dropped and fetched again later
	ackEvery         = 64               // most entries taken before an ack is sent
	jitterLimit      = time.Second / 2  // see connection.jitter
	probeLimit       = 5 * time.Second  // for a sign of life after Wake
	greetLimit       = 15 * time.Second // from dialling to welcome
	readKept         = 30 * time.Second // delay before the ping that confirms a read mark; see type read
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
	Guard               Sealer // keeps plaintext out of encrypted conversations if there is no Cipher; may be nil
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

// Machine is a client's state. Only its owner's goroutine may use it. Its parts point at each
// other, so it must not be copied.
type Machine struct {
	env      env
	auth     auth
	conn     connection
	outbox   outbox
	inbox    inbox
	reads    reads
	channels channels
	drafts   drafts

	cipherAt time.Time // when the cipher wants a Flush
}

// New builds a machine from what its store holds. It does nothing before Start.
func New(cfg Config, records []Record) (*Machine, error) {
	m := &Machine{}
	m.env = env{cfg: cfg}
	m.auth = auth{env: &m.env, conn: &m.conn, inbox: &m.inbox, reads: &m.reads}
	m.conn = connection{
		env: &m.env, auth: &m.auth, outbox: &m.outbox, inbox: &m.inbox, reads: &m.reads, channels: &m.channels,
		phase: Connecting, state: backoff,
	}
	m.outbox = outbox{env: &m.env, conn: &m.conn, inbox: &m.inbox, byID: map[string]*entry{}, lanes: map[string]*lane{}}
	m.inbox = inbox{env: &m.env, conn: &m.conn, outbox: &m.outbox, channels: &m.channels, ids: map[string]bool{}, done: map[uint64]bool{}, marks: marks{}}
	m.inbox.botRecords = map[string][]byte{}
	m.reads = reads{env: &m.env, conn: &m.conn, inbox: &m.inbox, channels: &m.channels, by: map[string]*read{}}
	m.channels = channels{env: &m.env, conn: &m.conn, inbox: &m.inbox, by: map[string]*subscription{}}
	m.drafts = drafts{env: &m.env, conn: &m.conn}
	if err := m.load(records); err != nil {
		return nil, err
	}
	if cfg.HasSource {
		m.auth.stored = m.auth.device.Token
	}
	return m, nil
}

// Start begins to connect.
func (m *Machine) Start(now time.Time, roll float64) []Effect {
	m.env.begin(now, roll)
	m.auth.planRenewal()
	m.conn.connect()
	return m.end()
}

func (m *Machine) end() []Effect {
	m.bindCipher()
	if m.conn.state != stopped {
		m.outbox.pump()
	}
	m.inbox.deliver()
	for m.flushCipher() && m.conn.state != stopped {
		m.outbox.pump()
	}
	if m.inbox.fetching { // the flush may have released a message
		m.inbox.deliverDecrypted()
	}
	return m.env.out
}

// Step takes one input at a time. roll is random in [0,1).
func (m *Machine) Step(now time.Time, roll float64, in Input) []Effect {
	m.env.begin(now, roll)
	if m.conn.state == stopped {
		m.afterStop(in)
		return m.end()
	}
	switch in := in.(type) {
	case Tick:
		m.tick()
	case Queue:
		m.outbox.queue(in)
		m.drafts.finish(in.Send.GetId())
	case Abandon:
		m.outbox.abandon(in.Call)
	case Fetch, Unfetch, Take, Finish, Return:
		m.inbox.request(in)
	case KeepForBot:
		m.inbox.keepForBot(in.Records)
		m.env.do(Done{})
	case KeepTimer:
		m.inbox.keepTimer(in)
		m.env.do(Done{})
	case Read:
		m.reads.read(in)
	case Typing:
		m.drafts.typing(in)
	case Signal:
		m.conn.ephemeral(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_SignalTo{SignalTo: &clientpb.SignalTo{To: in.To, Bytes: in.Bytes, Wake: in.Wake}}}, refSignal)
	case Watch:
		m.conn.watch = in.Users
		m.conn.sendWatch()
		m.env.do(Done{})
	case Subscribe:
		m.channels.subscribe(in)
	case Unsubscribe:
		m.channels.unsubscribe(in.Group)
	case Wake:
		m.conn.wake()
	case Resume:
		m.outbox.resumeLanes()
		m.flushCipher()
		m.env.write(true)
		m.env.do(Done{})
	default:
		m.network(in)
	}
	return m.end()
}

// network handles inputs from connections and token requests.
func (m *Machine) network(in Input) {
	switch in := in.(type) {
	case Token:
		m.auth.token(in)
	case NoToken:
		m.auth.noToken(in)
	case Nodes:
		m.conn.nodes(in)
	case Dialled:
		if in.Conn == m.conn.id && m.conn.state == dialling {
			m.conn.hello()
		}
	case Frames:
		if in.Conn == m.conn.id && m.conn.state >= greeting {
			m.frames(in.Frames)
		}
	case Pinged:
		if in.Conn == m.conn.id {
			m.conn.markAlive()
		}
	case Lost:
		if in.Conn == m.conn.id && m.conn.state >= dialling {
			m.conn.lost(in.Code, in.Err)
			if in.Refused {
				m.conn.listNodesIfUnknown()
			}
		}
	case Gone:
		m.auth.unlinked(NoToken{Lost: in.Lost, Err: in.Err})
	case Close:
		m.close()
	case Broken:
		m.conn.stop(StoreBroken, in.Err)
	}
}

// afterStop answers calls that arrive after the machine stopped.
func (m *Machine) afterStop(in Input) {
	switch in := in.(type) {
	case Queue:
		m.env.do(Queued{Err: ErrStopped})
	case Fetch, Unfetch, Take, Finish, Return:
		m.inbox.request(in)
	case Read, Typing, Signal, Watch, Subscribe, Unsubscribe, Resume, KeepForBot:
		m.env.do(Done{Err: ErrStopped})
	case Close:
		m.env.do(Write{Sync: true})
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
	if m.conn.state != stopped {
		sooner(m.cipherAt)
	}
	switch m.conn.state {
	case backoff:
		sooner(m.conn.retryAt)
	case greeting, dialling:
		sooner(m.conn.deadline)
	case online, leaving:
		if m.conn.state == leaving {
			sooner(m.conn.deadline)
		}
		sooner(m.conn.silenceDeadline())
		sooner(m.auth.renewAt)
		sooner(m.inbox.ackAt)
		sooner(m.inbox.heldAt)
		sooner(m.conn.session.watchAt)
		sooner(m.channels.askAt)
		if m.conn.state == online {
			sooner(m.reads.next())
			sooner(m.drafts.next())
		}
		sooner(m.outbox.sendable())
	}
	return next
}

// tick runs the timers that are due.
func (m *Machine) tick() {
	switch m.conn.state {
	case backoff:
		if !m.env.now.Before(m.conn.retryAt) {
			m.conn.connect()
		}
	case dialling, greeting:
		if !m.env.now.Before(m.conn.deadline) {
			m.conn.drop("no welcome in time")
		}
	case leaving:
		if !m.env.now.Before(m.conn.deadline) {
			m.conn.drop("the server sent goAway but did not close the connection")
			return
		}
		m.tickOnline()
	case online:
		m.tickOnline()
	}
}

func (m *Machine) tickOnline() {
	if due(m.env.now, m.conn.silenceDeadline()) {
		m.conn.onSilence()
		if m.conn.state < online {
			return
		}
	}
	if due(m.env.now, m.inbox.heldAt) {
		m.inbox.pauseExpired()
	}
	if due(m.env.now, m.auth.renewAt) {
		m.auth.renew()
	}
	if due(m.env.now, m.inbox.ackAt) {
		m.inbox.ack()
	}
	if due(m.env.now, m.conn.session.watchAt) {
		m.conn.sendWatch()
	}
	if due(m.env.now, m.channels.askAt) {
		m.channels.ask()
	}
	m.reads.keep()
	m.drafts.send()
}

func due(now, at time.Time) bool { return !at.IsZero() && !now.Before(at) }

// close syncs the cursor and acknowledges it.
func (m *Machine) close() {
	m.env.do(Write{Sync: true})
	if m.conn.state == online || m.conn.state == leaving {
		m.inbox.sendAck()
	}
	m.conn.stop(Closed, nil)
	m.inbox.clear()
}
