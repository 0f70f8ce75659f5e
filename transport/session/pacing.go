package session

import (
	"encoding/binary"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Pinger is an optional interface of Conns. Without it, sessions are not paced.
type Pinger interface {
	// Ping queues a WebSocket ping, whose data comes back in Gateway.Pong.
	Ping(conn uint64, data []byte)
	// PostponePing skips the heartbeat's next ping, because the client has sent its own.
	PostponePing(conn uint64)
	// Note returns a number that the connection keeps for its session, or nil.
	Note(conn uint64) *uint32
}

// pacer holds entries back while a client has more to receive than its link carries in
// limits.PaceDelay. An answer waits behind all that was written before it, so this bounds its delay.
//
// WebSocket pings between the messages tell what has arrived. The socket's send queue would not,
// because a proxy empties it at once. Nor would acks, which a client may delay as it likes.
type pacer struct {
	part
	pinger  Pinger
	waiting []*session // were held back; each is listed once
	data    []byte     // scratch space for a ping
}

// pace is the pacer's state of one session. Hibernation drops it. Its counts of bytes wrap around.
type pace struct {
	sent     uint32
	pinged   uint32 // sent at the last ping
	received uint32 // sent at the last ping that was answered
	window   uint32 // the most to keep unreceived; 0 until the first pong
	sweeps   uint16 // spent waiting since the last pong
	off      bool   // until the next pong
	waiting  bool   // it is in pacer.waiting
}

// pingSize covers pace.sent, the unreceived bytes and the time. A client that forges them only
// changes its own pace, and Config.HighWater still applies.
const pingSize = 4 + 4 + 8

// send passes the session's frames to its connection, with a ping if one is due.
func (p *pacer) send(s *session) {
	size := uint32(len(s.out))
	due := p.canPing(s) && s.pace.pingFollows(size)
	if due && s.pace.pinged == 0 {
		p.ping(s) // shows that the client answers pings, however long the message takes
	}
	p.g.output.send(s, s.out)
	s.pace.sent += size
	if due {
		p.ping(s)
	}
}

// pingFollows reports whether a message of that size gets a ping. Once pings have begun, each page
// gets one. If two shared it, they could fill the window, and the link would idle until the pong.
func (p *pace) pingFollows(size uint32) bool {
	isPage := size >= limits.PaceStep/4
	return p.sent+size-p.pinged >= limits.PaceStep || isPage && p.pinged != 0
}

func (p *pacer) ping(s *session) {
	p.data = binary.BigEndian.AppendUint32(p.data[:0], s.pace.sent)
	p.data = binary.BigEndian.AppendUint32(p.data, s.pace.sent-s.pace.received)
	p.data = binary.BigEndian.AppendUint64(p.data, uint64(p.clock()))
	s.pace.pinged = s.pace.sent
	p.pinger.Ping(s.conn, p.data)
}

// canPing is false for an event stream, which carries no answers and so needs no pacing.
func (p *pacer) canPing(s *session) bool { return p.pinger != nil && s.enc != frames.EventStream }

// Pong takes the data of a WebSocket pong.
func (g *Gateway) Pong(conn uint64, data []byte) {
	s := g.table.byConn[conn] // a hibernated session waits for nothing
	if s == nil || len(data) != pingSize {
		return
	}
	received := binary.BigEndian.Uint32(data)
	if awaited := received-s.pace.received <= s.pace.pinged-s.pace.received; !awaited {
		return
	}

	// The bytes ahead of the ping have arrived within its round trip, which gives the link's speed.
	// A very short time proves little, because a link may let a burst through.
	g.readClock()
	ahead, sentAt := int64(binary.BigEndian.Uint32(data[4:])), int64(binary.BigEndian.Uint64(data[8:]))
	delay := limits.PaceDelay.Microseconds()
	took := max(g.clock()-sentAt, delay/limits.PaceGrowth)
	s.pace.window = uint32(min(max(ahead*delay/took, limits.PaceWindowMin), limits.PaceWindowMax))
	s.pace.received, s.pace.sweeps, s.pace.off = received, 0, false

	if s.pace.waiting && g.pacer.room(s) > 0 {
		g.Drained(conn)
	}
}

// room returns how many more bytes fit the session's window.
func (p *pacer) room(s *session) int {
	if !p.canPing(s) || s.pace.off {
		return limits.PaceWindowMax
	}
	return int(max(s.pace.window, limits.PaceWindowMin)) - int(s.pace.sent-s.pace.received) - len(s.out)
}

// holdBack reports whether entries must wait. If so, a call of Gateway.Drained follows.
func (p *pacer) holdBack(s *session) bool {
	if p.room(s) > 0 {
		return false
	}
	if !s.pace.waiting {
		s.pace.waiting = true
		p.waiting = append(p.waiting, s)
	}
	return true
}

// pageBytes returns the size of the session's next page, in stored bytes.
func (p *pacer) pageBytes(s *session) int {
	size := max(p.room(s), 0) + limits.PaceStep // small pages would cost more for each entry
	if s.pace.window != 0 && !s.pace.off {
		size = min(size, int(s.pace.window)/2) // a second page keeps the link busy until the pong
	}
	if s.enc == frames.JSON {
		size /= 2 // it about doubles an entry
	}
	return min(size, limits.PageBytes)
}

// fitting returns how many of the entries make the session's next page. The first always fits.
func (p *pacer) fitting(s *session, entries []*storepb.Entry) int {
	left := p.pageBytes(s)
	for i, e := range entries {
		if left -= e.SizeVT(); left < 0 && i > 0 {
			return i
		}
	}
	return len(entries)
}

// sweep stops pacing the clients whose pong is overdue. The protocol does not demand pongs.
func (p *pacer) sweep() {
	waiting := p.waiting
	p.waiting = nil
	for _, s := range waiting {
		s.pace.waiting = false
		s.pace.sweeps++
		s.pace.off = s.pace.off || s.pace.overdue()
		if p.g.table.byConn[s.conn] == s && !p.holdBack(s) {
			p.g.Drained(s.conn)
		}
	}
}

// How many sweeps a session waits for a pong. If it has had one, its link has probably stalled.
const (
	firstPongSweeps = 12  // 3 s
	laterPongSweeps = 120 // 30 s
)

func (p *pace) overdue() bool {
	if p.window == 0 {
		return p.sweeps >= firstPongSweeps
	}
	return p.sweeps >= laterPongSweeps
}
