package session

import (
	"errors"
	"math"
	"net/netip"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/review"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// handshake takes a session from hello to welcome.
type handshake struct {
	part
	limiter  *connectLimiter
	rejected []rejection // not closed yet
	window   attachWindow
	queue    []uint64 // connections whose hello waits for the window

	times      helloTimes
	timesTaken int64 // see env.clock
}

// Opened starts a session for a new connection. The caller limits the time until Conns.Admit.
func (g *Gateway) Opened(conn uint64, from netip.Addr, enc frames.Encoding, bearer string) {
	g.readClock()
	s := &session{conn: conn, enc: enc, bearer: bearer, peer: g.newPeer(from)}
	g.table.add(s)
	g.metrics.Sessions.Inc()
	if bearer != "" {
		g.tokens.begin(s, nil)
	}
}

// Stream starts a receive-only session for an authenticated device. Delivery starts after the
// given seq, or after the device's cursor if that is higher. If the session cannot start, the
// connection is closed before anything is sent.
func (g *Gateway) Stream(conn uint64, from netip.Addr, client string, who Identity, after uint64, heartbeat time.Duration) {
	g.readClock()
	s := &session{conn: conn, enc: frames.EventStream, written: after, peer: g.newPeer(from)}
	g.table.add(s)
	g.table.clients.set(&s.peer, client)
	g.metrics.Sessions.Inc()
	arrival, wait := g.handshake.limiter.take(deviceKey{who.User, who.Device}, g.clock())
	if wait > 0 {
		g.metrics.RejectedHellos.Inc()
		g.noteClose(s, who.User, who.Device, CloseUnavailable, tooOften)
		g.close(s, CloseUnavailable, tooOften)
		return
	}
	g.handshake.attach(s, who, arrival, durationpb.New(heartbeat), &nodepb.Attach{After: after})
}

// frame handles a frame before welcome, where only hello is allowed.
func (h *handshake) frame(s *session, f *clientpb.ClientFrame, broken *nodepb.Fault) {
	hello := f.GetHello()
	switch wish := hello.GetHeartbeat(); {
	case broken != nil || wish == nil:
	case wish.CheckValid() != nil:
		broken = fault.New(fault.InvalidArgument, "", "hello.heartbeat: not a duration")
	case wish.AsDuration() < 0:
		broken = fault.New(fault.InvalidArgument, "", "hello.heartbeat: must not be negative")
	}
	switch {
	case broken != nil && s.broken >= limits.BrokenHellos:
		h.g.close(s, CloseMalformed, "too many malformed frames before hello")
	case broken != nil:
		s.broken++
		h.g.fault(s, f.GetRef(), "", broken)
	case hello == nil:
		h.g.close(s, CloseMalformed, "the first frame must be hello")
	default:
		h.hello(s, f.GetRef(), hello)
	}
}

func (h *handshake) hello(s *session, ref uint32, m *clientpb.Hello) {
	h.g.table.clients.set(&s.peer, m.GetClient())
	if s.tokenOf(m) == "" {
		h.g.close(s, CloseUnauthenticated, "hello.token: missing")
		return
	}
	s.ref = ref
	h.g.tokens.begin(s, m)
}

// identified continues a hello whose token is valid.
func (h *handshake) identified(s *session, m *clientpb.Hello, who Identity) {
	arrival, wait := h.limiter.take(deviceKey{who.User, who.Device}, h.clock())
	if wait > 0 {
		h.g.noteClose(s, who.User, who.Device, CloseUnavailable, tooOften)
		h.reject(s, wait)
		return
	}
	h.attach(s, who, arrival, m.GetHeartbeat(), &nodepb.Attach{Acked: m.GetAcked()})
}

// attach asks the user's actor to make the connection its device's session.
func (h *handshake) attach(s *session, who Identity, a Arrival, heartbeat *durationpb.Duration, attach *nodepb.Attach) {
	s.user, s.device = who.User, who.Device
	s.changesSeen = h.g.leaders.count // those during the check of its token do not concern it
	s.state, s.helloAt = attaching, h.clock()
	s.hello = &pendingHello{attach: attach}
	s.heartbeat = h.cfg.heartbeat(heartbeat)
	h.conns.Admit(s.conn, s.heartbeat, who.Expires, a)
	h.g.throttle.carryOver(s)

	attach.Origin, attach.Linked = s.origin(), who.Linked
	attach.Acked = max(attach.GetAcked(), h.g.finalCursor(deviceKey{s.user, s.device}))
	h.g.deadlines.add(deadline{conn: s.conn, at: s.helloAt})
	if h.window.full() || len(h.queue) > 0 {
		s.hello.waiting, s.hello.unsent = true, true
		h.queue = append(h.queue, s.conn)
		return
	}
	h.attempt(s)
}

// admitQueued passes on the waiting hellos while the window has space. It ends those that have too
// little time left for a response.
func (h *handshake) admitQueued() {
	for len(h.queue) > 0 {
		h.readClock()
		switch s := h.g.table.byConn[h.queue[0]]; {
		case s == nil || s.state != attaching:
		case h.clock()-s.helloAt >= limits.HelloWait.Microseconds():
			h.metrics.Overdue.Inc()
			h.g.close(s, CloseUnavailable, "the cluster is overloaded; back off")
		case h.window.full():
			return
		default:
			h.attempt(s)
		}
		pop(&h.queue)
	}
}

// Congested reports whether another hello would have to wait, because the cluster answers too slowly.
func (g *Gateway) Congested() bool {
	return len(g.handshake.queue) > 0 || g.handshake.window.full()
}

// pendingHello is a hello that awaits its response.
type pendingHello struct {
	attach        *nodepb.Attach
	waiting       bool // for the window, or for the retrier after a refusal
	unsent        bool // no actor can know the connection
	leaderChanged bool // its shard has changed leader since the last attempt
}

// attempt passes the pending hello to the user's actor.
func (h *handshake) attempt(s *session) {
	hello := s.hello
	hello.waiting, hello.leaderChanged = false, false
	err := h.window.tell(h.env, s, hello.attach)
	hello.unsent = err != nil   // an earlier attempt was refused
	hello.leaderChanged = false // Tell reports a leader change before it uses the new leader
	if err == nil || errors.Is(err, fault.ErrLeaderChanged) && h.g.retry.takesHello(s) {
		return
	}
	h.g.close(s, CloseUnavailable, "the user's shard has no leader")
}

// attached handles the actor's response to Attach: it writes welcome and starts delivery.
func (h *handshake) attached(s *session, m *nodepb.Attached) {
	if s.state == attached {
		h.g.reattach.resumed(s, m)
		return
	}
	if s.state != attaching {
		return
	}
	if f := m.GetError(); f != nil {
		if f.GetReason() == fault.ReasonLeaderChanged && h.g.retry.takesHello(s) {
			return
		}
		if s.enc == frames.EventStream {
			h.g.close(s, closeOf(f), f.GetMessage())
			return
		}
		if f.GetCode() == string(fault.Unauthenticated) {
			h.g.close(s, CloseUnauthenticated, f.GetMessage())
			return
		}
		s.state, s.retryHello, s.helloAt = awaitingHello, f.GetRetryable(), h.clock()
		h.g.deadlines.add(deadline{conn: s.conn, tag: againTag, at: s.helloAt}) // Admit has lifted the hello timeout
		h.g.fault(s, s.ref, "", f)
		if f.GetRetryable() && s.active != nil && (len(s.active.held) > 0 || s.active.undecoded != nil) {
			// The frames after hello were valid, so 4100 would be the wrong code.
			h.g.close(s, CloseUnavailable, "hello was refused; reconnect")
			return
		}
		h.g.releaseHeld(s)
		return
	}
	if s.hello.leaderChanged {
		h.g.reattach.detach(s)
		return
	}
	s.hello = nil
	s.state, s.number, s.account, s.generation = attached, m.GetSession(), m.GetAccount(), m.GetGeneration()
	s.secret = review.SecretOf(m.GetSecret())
	// Nothing delivered to an earlier session of the device is later than this. Sends must be
	// later still, even on shards whose clocks are behind.
	s.after = max(s.after, m.GetTime())
	s.written, s.cursor, s.backlog, s.others = max(s.written, m.GetCursor()), m.GetCursor(), m.GetLastSeq(), m.GetOthers()
	s.copiesFull, s.outdated = m.GetFull(), m.GetOutdated()
	h.traceConnected(s)
	h.g.output.write(s, &clientpb.ServerFrame{Ref: s.ref, Body: &clientpb.ServerFrame_Welcome{Welcome: &clientpb.Welcome{
		User: s.user, Device: s.device, Session: strconv.FormatUint(s.number, 10), Heartbeat: durationpb.New(s.heartbeat),
		Limits: h.cfg.Limits.proto(), Time: m.GetTime(), Node: h.cfg.Node, History: h.g.history(), Cannot: h.g.rules.checker.Cannot(),
		KeepsOrder: h.level() >= keepOrderLevel, TimeToLive: durationpb.New(h.g.ttl()), ChecksKnownDevice: true,
	}}})
	h.g.delivery.pull(s)
	h.g.releaseHeld(s)
}

// closeOf returns the close code for a stream that could not start.
func closeOf(f *nodepb.Fault) uint16 {
	switch fault.Code(f.GetCode()) {
	case fault.InvalidArgument:
		return CloseMalformed
	case fault.Unauthenticated:
		if f.GetReason() == fault.ReasonBanned {
			return CloseUnauthenticated // the device stays linked
		}
		return CloseUnlinked
	default:
		return CloseUnavailable
	}
}

// tooOften is why a connection above the connect rate is closed.
const tooOften = "this device connected too often; back off"

// rejection is a session that exceeded the connect rate, and the time to close it.
type rejection struct {
	conn uint64
	at   int64 // see env.clock
}

// reject answers a hello that exceeds the connect rate. The close is delayed until another
// hello could succeed, because a client that ignores the response would reconnect at once.
func (h *handshake) reject(s *session, wait time.Duration) {
	h.metrics.RejectedHellos.Inc()
	f := fault.New(fault.RateLimited, "", "hello: this device connected too often, more than %g times per second", h.cfg.Limits.Hellos.PerSecond)
	f.RetryAfterMs = uint32(min(wait.Milliseconds()+1, math.MaxUint32))
	h.g.fault(s, s.ref, "", f)
	s.state = rejected
	h.conns.Read(s.conn, Pause)
	hold := min(max(wait, limits.RejectedCloseMin), limits.RejectedCloseMax)
	h.rejected = append(h.rejected, rejection{s.conn, h.clock() + hold.Microseconds()})
}

// closeRejected closes the rejected sessions whose delay is over. They are few: an address may
// have only limits.Unauthenticated.
func (h *handshake) closeRejected() {
	now, kept := h.clock(), h.rejected[:0]
	for _, p := range h.rejected {
		s := h.g.table.byConn[p.conn]
		switch {
		case s == nil || s.state == closing:
		case p.at <= now:
			h.g.close(s, CloseUnavailable, tooOften)
		default:
			kept = append(kept, p)
		}
	}
	h.rejected = kept
}
