package load

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/load/wire"
	"github.com/rookery-im/rookery/internal/simsock"
	"github.com/rookery-im/rookery/internal/version"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// clientName identifies this client in hello.
var clientName = "rookery-bench/" + version.Number()

// Bounds of connections.
const (
	// PerSource limits the connections from one source address. It is well below a node's limit on unauthenticated connections
	// from one address.
	PerSource = 200
	// framesPerMessage stays below what a node reads in one WebSocket message.
	framesPerMessage = 256
	bytesPerMessage  = 256 << 10
	keepBuffer       = 4 << 10 // capacity that a connection's empty buffer may keep
)

// connState is where a connection is.
//
//	off → upgrading → greeting → draining → (subscribing →) live (→ closing); each → off
type connState uint8

const (
	off         connState = iota
	closing               // a close frame is sent; what still arrives is ignored
	upgrading             // connected or about to be; 101 is awaited
	greeting              // hello is sent
	draining              // welcome came
	subscribing           // drained came; subscribed is awaited
	live                  // drained came
)

var connStates = [...]string{"off", "closing", "upgrading", "greeting", "draining", "subscribing", "live"}

func (s connState) String() string { return connStates[s] }

// conn is one device.
type conn struct {
	// Immutable after Setup.
	user    int32 // -1 of a probe
	slot    uint8
	number  uint32
	flows   []int32 // of its user
	channel int32   // the flow that it subscribes to, plus 1; or 0

	token, refresh string
	tokenState     tokenState

	// Of a browser.
	openPings uint8
	pingSlot  uint16 // of the pingWheel, plus 1; or 0
	openChat  int32  // the user whom it watches, plus 1; or 0

	id       poll.ID
	target   uint16 // into Setup.Targets
	returnTo uint16 // the target after a goAway
	state    connState
	want     bool
	dirty    bool
	pushed   bool  // it is in visits.pushed
	retry    uint8 // tries in a row that failed
	frames   int   // in out
	lastSeq  uint64
	acked    uint64
	ackAt    int64 // step of Engine.owed, or 0
	helloAt  int64
	heardAt  int64   // when bytes last came
	deadline int64   // of a greeting, or of a close that is awaited; or 0
	returnAt int64   // what a goAway has asked for, or 0
	visitAt  int64   // when a visit was due, until it is drained; or 0
	leaveAt  int64   // when a visit ends, or 0
	rereadAt int64   // see retryReads
	usedAt   int64   // of the last entry, ack or read
	in       []byte  // of a message that is not whole
	out      []byte  // frames of this round
	touched  []int32 // flows with deliveries that are not acked
}

func (e *Engine) name(i int) string {
	c := &e.conns[i]
	if c.user < 0 {
		return "a probe"
	}
	return fmt.Sprintf("%s/%d", e.users[c.user].name, c.number)
}

// attached continues with a connection that the loop has taken, or has failed to take.
func (e *Engine) attached(i int, id poll.ID, err error) {
	c := &e.conns[i]
	c.id = id
	if err != nil {
		e.lose(i, err)
		return
	}
	slot := int(c.id.Index())
	for len(e.owner) <= slot {
		e.owner = append(e.owner, 0)
	}
	e.owner[slot] = int32(i)
	to := &e.setup.Targets[c.target]
	// RFC 6455, section 4.1. It is written once the connection is established.
	e.packet = fmt.Appendf(e.packet[:0], "GET %s%s HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Key: %s\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: %s\r\n\r\n", to.Prefix, endpoint.SocketPath, to.Host, handshakeKey(e.rng), ws.NameProtobuf)
	e.loop.Write(c.id, e.packet, nil)
}

// attach dials for a connection.
func (e *Engine) attach(i int) (poll.ID, error) {
	source, err := e.source(i)
	if err != nil {
		return 0, err
	}
	fd, err := dial(&e.setup.Targets[e.conns[i].target], source)
	if err != nil {
		return 0, err
	}
	return e.loop.Attach(fd)
}

// source returns the source address of a connection, or the zero Addr to let the kernel choose.
func (e *Engine) source(i int) (netip.Addr, error) {
	switch s := &e.setup; {
	case s.isSimulated(&e.conns[i]):
		ip, err := simsock.Reserve()
		return netip.AddrFrom4(ip), err
	// Consecutive devices use different targets. The source changes only after each cycle through the targets, so that
	// every source connects to every target.
	case len(s.Sources) > 0:
		return s.Sources[i/len(s.Targets)%len(s.Sources)], nil
	case s.Targets[e.conns[i].target].ManySources():
		k := i / PerSource
		return netip.AddrFrom4([4]byte{127, s.Subnet, byte(k / 250), byte(k%250 + 1)}), nil
	}
	return netip.Addr{}, nil
}

func handshakeKey(rng *rand.Rand) string {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], rng.Uint64())
	binary.BigEndian.PutUint64(b[8:], rng.Uint64())
	return base64.StdEncoding.EncodeToString(b[:])
}

// Data is the loop's callback for bytes read.
func (e *Engine) Data(id poll.ID, b []byte) {
	now := e.awake()
	e.event = now
	i := int(e.owner[id.Index()])
	c := &e.conns[i]
	if c.id != id {
		return
	}
	c.heardAt = now
	if len(c.in) > 0 {
		c.in = append(c.in, b...)
		b = c.in
	}
	n, err := e.consume(i, b, now)
	if err != nil {
		e.lose(i, err)
		return
	}
	if c.state == off {
		return
	}
	if rest := b[n:]; len(rest) > 0 {
		c.in = append(c.in[:0], rest...)
	} else if cap(c.in) > keepBuffer {
		c.in = nil
	} else {
		c.in = c.in[:0]
	}
	if c.lastSeq > c.acked {
		c.usedAt = now
		e.deferAck(i, now)
	}
}

// Wrote is the loop's callback for a completed write.
func (e *Engine) Wrote(poll.ID, int) {}

// Gone is the loop's callback for an ended or failed connection.
func (e *Engine) Gone(id poll.ID, err error) {
	e.awake()
	i := int(e.owner[id.Index()])
	if e.conns[i].id != id {
		return
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("the node ended the stream")
	}
	e.lose(i, err)
}

var (
	endOfHead = []byte("\r\n\r\n")
	switching = []byte("HTTP/1.1 101 ")
)

// consume handles the complete messages at the start of b, and returns their length.
func (e *Engine) consume(i int, b []byte, now int64) (int, error) {
	c := &e.conns[i]
	n := 0
	if c.state == upgrading {
		end := bytes.Index(b, endOfHead)
		if end < 0 {
			return 0, nil
		}
		if !bytes.HasPrefix(b, switching) {
			line, _, _ := bytes.Cut(b, []byte("\r\n"))
			return 0, fmt.Errorf("the upgrade was refused: %.80q", line)
		}
		if e.setup.isSimulated(c) {
			if err := e.loop.Simulate(c.id); err != nil {
				return 0, err
			}
		}
		n = end + len(endOfHead)
		if err := e.greet(i, now); err != nil {
			return 0, err
		}
	}
	for {
		op, payload, k, err := wire.Split(b[n:])
		if err != nil || k == 0 {
			return n, err
		}
		n += k
		if err := e.message(i, op, payload, now); err != nil {
			return n, err
		}
		if c.state == off {
			return n, nil
		}
	}
}

// greet sends hello.
func (e *Engine) greet(i int, now int64) (err error) {
	c := &e.conns[i]
	token := c.token
	if token == "" && e.setup.Token != nil {
		if token, err = e.setup.Token(int(c.user)); err != nil {
			return err
		}
	}

	c.state, c.helloAt = greeting, now
	e.frames(i, 1)
	c.out = wire.AppendHello(c.out, token, clientName, c.lastSeq)
	e.acked(i) // hello carries the ack
	return nil
}

func (e *Engine) message(i int, op ws.Opcode, payload []byte, now int64) error {
	if e.conns[i].state == closing && op != ws.Close {
		return nil // its entries are not acked, and come again
	}
	switch op {
	case ws.Binary:
		return e.receive(i, payload, now)
	case ws.Ping:
		e.control(i, ws.Pong, payload)
		return nil
	case ws.Pong:
		e.counts.heartbeats++
		return nil
	case ws.Close:
		if len(payload) < 2 {
			return errors.New("closed without a code")
		}
		return closeError{binary.BigEndian.Uint16(payload), string(payload[2:])}
	default:
		return fmt.Errorf("a message with opcode %d", op)
	}
}

// control writes one WebSocket frame, ahead of the round's message.
func (e *Engine) control(i int, op ws.Opcode, payload []byte) {
	e.packet = ws.AppendMasked(e.packet[:0], op, payload, maskKey(e.rng))
	e.loop.Write(e.conns[i].id, e.packet, nil)
}

func maskKey(rng *rand.Rand) (k [4]byte) {
	binary.BigEndian.PutUint32(k[:], rng.Uint32())
	return k
}

// frames reserves space for n more frames in this round's message. The caller appends them to the
// connection's out.
func (e *Engine) frames(i, n int) {
	c := &e.conns[i]
	if c.frames+n > framesPerMessage || len(c.out) > bytesPerMessage {
		e.emit(i)
	}
	c.frames += n
	e.soil(i)
}

func (e *Engine) soil(i int) {
	if c := &e.conns[i]; !c.dirty {
		c.dirty = true
		e.dirty = append(e.dirty, int32(i))
	}
}

// emit queues the message of a connection.
func (e *Engine) emit(i int) {
	c := &e.conns[i]
	if len(c.out) == 0 || c.state == off {
		return
	}
	e.packet = ws.AppendMasked(e.packet[:0], ws.Binary, c.out, maskKey(e.rng))
	e.loop.Write(c.id, e.packet, nil)
	c.frames = 0
	if cap(c.out) > keepBuffer {
		c.out = nil
		return
	}
	c.out = c.out[:0]
}

// flush ends the round: it adds due acks and writes one message per connection with output.
func (e *Engine) flush() {
	for k := 0; k < len(e.dirty); k++ {
		i := int(e.dirty[k])
		c := &e.conns[i]
		c.dirty = false
		if c.state < greeting {
			continue // hello must come first, and carries the ack
		}
		if c.lastSeq > c.acked {
			e.ack(i)
		}
		e.emit(i)
	}
	// An ack that found its message full has listed its connection once more.
	e.dirty = e.dirty[:0]
}

func (e *Engine) ack(i int) {
	c := &e.conns[i]
	if c.frames >= framesPerMessage {
		e.emit(i)
	}
	c.out = wire.AppendAck(c.out, c.lastSeq)
	c.frames++
	e.counts.acks++
	if e.setup.IdleAfter > 0 {
		c.usedAt = e.now()
	}
	e.acked(i)
}

// acked records that the connection is about to ack everything it has received.
func (e *Engine) acked(i int) {
	c := &e.conns[i]
	c.acked, c.ackAt = c.lastSeq, 0
	for _, f := range c.touched {
		e.book.Acked(int(f), e.flows[f].receiver(c))
	}
	c.touched = c.touched[:0]
}
