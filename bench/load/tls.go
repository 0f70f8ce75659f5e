package load

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/rookery-im/rookery/transport/poll"
)

// tlsTimeout bounds a connect and its TLS handshake.
const tlsTimeout = 30 * time.Second

// tlsDials are the TLS handshakes under way, each in a goroutine. Connect.AtOnce bounds them.
type tlsDials struct {
	ctx     context.Context // ends with Engine.Run
	slots   poll.HandshakeSlots
	running sync.WaitGroup
	latest  map[int]int // the number of each connection's latest dial; owned by the loop

	mu   sync.Mutex
	done []tlsDial
}

type tlsDial struct {
	conn, number int
	tls          *poll.TLS
	err          error
}

func (d *tlsDials) take() (done []tlsDial) {
	d.mu.Lock()
	defer d.mu.Unlock()
	done, d.done = d.done, nil
	return done
}

// dialTLS starts a connection. attachTLS continues with it after the handshake.
func (e *Engine) dialTLS(i int) {
	dial, target, source := tlsDial{conn: i, number: e.dials}, e.target(i), e.source(i)
	e.tls.latest[i] = dial.number
	e.tls.running.Go(func() {
		dial.tls, dial.err = e.tls.handshake(target, source)
		e.tls.mu.Lock()
		e.tls.done = append(e.tls.done, dial)
		e.tls.mu.Unlock()
		e.wake()
	})
}

func (d *tlsDials) handshake(target string, source [4]byte) (t *poll.TLS, err error) {
	ctx, cancel := context.WithTimeout(d.ctx, tlsTimeout)
	defer cancel()
	var dialer net.Dialer
	if to, err := netip.ParseAddrPort(target); err == nil && to.Addr().IsLoopback() {
		dialer.LocalAddr = &net.TCPAddr{IP: source[:]}
	}
	socket, err := dialer.DialContext(ctx, "tcp", target)
	if err != nil {
		return nil, err
	}
	// The node is the bench's own, with a self-signed certificate.
	conn := tls.Client(&poll.TLSSocket{Conn: socket, Handshakes: d.slots}, &tls.Config{InsecureSkipVerify: true})
	if err = conn.HandshakeContext(ctx); err == nil {
		t, _, err = poll.DetachTLS(conn) // the node sends nothing before the request
	}
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return t, nil
}

// attachTLS adds the connections whose handshakes have ended, unless they were dropped meanwhile.
func (e *Engine) attachTLS() {
	for _, d := range e.tls.take() {
		switch {
		case e.tls.latest[d.conn] != d.number:
			if d.err == nil {
				d.tls.WriteAndClose(nil)
			}
		case d.err != nil:
			e.lose(d.conn, d.err)
		default:
			id, err := e.loop.AttachTLS(d.tls)
			e.attached(d.conn, id, err)
		}
	}
}

// allowTLS prepares for dialTLS. The function that it returns ends all handshakes.
func (e *Engine) allowTLS(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	e.tls.ctx, e.tls.latest, e.tls.slots = ctx, map[int]int{}, poll.NewHandshakeSlots()
	return func() {
		cancel()
		e.tls.running.Wait()
		clear(e.tls.latest)
		e.attachTLS()
	}
}
