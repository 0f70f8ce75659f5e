package poll

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"reflect"
	"testing"

	"github.com/rookery-im/rookery/internal/selfsigned"
)

// A release keeps unread data, and leaves no buffer once all is read.
func TestTLSBuffersAreReleased(t *testing.T) {
	cert, err := selfsigned.Certificate("test")
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	defer near.Close()
	const text = "hello"
	go func() {
		defer far.Close()
		_, _ = tls.Client(far, &tls.Config{InsecureSkipVerify: true}).Write([]byte(text))
	}()
	c := tls.Server(near, &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true})
	got := make([]byte, len(text))
	for i := range got {
		if _, err := io.ReadFull(c, got[i:i+1]); err != nil {
			t.Fatal(err)
		}
		releaseBuffers(c)
	}
	if string(got) != text {
		t.Errorf("read %q", got)
	}
	for _, name := range []string{"rawInput", "hand", "input"} {
		f := reflect.ValueOf(c).Elem().FieldByName(name)
		if !f.IsValid() || !f.IsZero() && !reflect.Indirect(f).IsZero() {
			t.Errorf("tls.Conn.%s was not released; has crypto/tls changed?", name)
		}
	}
}

// Go 1.28 takes the buffers from a pool. They are released too, but nothing is lent to them.
func TestPooledTLSBuffersAreReleased(t *testing.T) {
	type conn struct {
		rawInput, hand, unused *bytes.Buffer
		input                  bytes.Reader
	}
	c := &conn{rawInput: bytes.NewBuffer(make([]byte, 0, plaintextMax)), hand: bytes.NewBufferString("unread")}
	c.input.Reset(c.rawInput.Bytes())

	fields := buffersOf[conn]()
	fields.release(c)
	if c.rawInput.Cap() != 0 || c.hand.String() != "unread" || c.unused != nil || !reflect.ValueOf(c.input).IsZero() {
		t.Errorf("after the release: %d bytes of room, %q, %v", c.rawInput.Cap(), c.hand, c.input)
	}
	if fields.borrower(c) != nil {
		t.Error("the loop's buffer would get into the pool")
	}
}

// Garbage from the heartbeats of a million connections would keep the collector marking all of them.
func TestTLSHeartbeatAllocatesNothing(t *testing.T) {
	if len(connBuffers.pooled) > 0 {
		t.Skip("this Go pools its buffers, so no record is lent")
	}
	cert, err := selfsigned.Certificate("test")
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	defer near.Close()
	ours, theirs := &TLSSocket{Conn: near}, &TLSSocket{Conn: far}
	server := &TLS{socket: ours, conn: tls.Server(ours, &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true})}
	client, done := tls.Client(theirs, &tls.Config{InsecureSkipVerify: true}), make(chan error)
	go func() { done <- client.Handshake() }()
	if err := errors.Join(server.conn.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}

	const runs = 20
	wire, plain := &memoryConn{}, make([]byte, 2*plaintextMax)
	ours.Conn, theirs.Conn = wire, wire
	for range runs + 1 {
		_, _ = client.Write([]byte("ping"))
	}
	size := len(wire.out) / (runs + 1)
	allocations := testing.AllocsPerRun(runs, func() {
		wire.in, wire.out = wire.out[:size], wire.out[size:]
		if n := server.decrypt(wire, plain, 0); string(plain[:n]) != "ping" || connBuffers.borrower(server.conn).Cap() != 0 {
			t.Fatalf("read %q, %v, and kept %d bytes", plain[:n], server.err, connBuffers.borrower(server.conn).Cap())
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations for a record", allocations)
	}
}
