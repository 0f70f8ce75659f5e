package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/client/internal/core"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

const (
	readLimit    = 8 << 20          // one message from the server, which writes at most 2 MiB at once
	batchBytes   = 64 << 10         // frames that are put into one message
	batchFrames  = 256              // and how many
	linkQueue    = 4096             // queued frames; past it, typing and signals are dropped
	dialTimeout  = 15 * time.Second // TCP, TLS and the upgrade
	closeTimeout = 2 * time.Second  // for the last frames and the closing handshake
)

// socket is the part of a WebSocket that a link uses. Tests replace it.
type socket interface {
	Read(ctx context.Context) ([]byte, error)
	Write(ctx context.Context, b []byte) error
	Close(reason string)
	CloseNow()
}

// dialer opens a socket; heard is called for each ping.
type dialer func(ctx context.Context, url string, heard func()) (socket, error)

// link is one connection: a goroutine that dials and reads, and one that writes.
type link struct {
	// immutable
	id     uint64
	enc    Encoding
	post   func(context.Context, core.Input)
	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{}

	mu      sync.Mutex
	queue   []*clientpb.ClientFrame
	leaving string      // if set, close gracefully once the queue is empty
	limit   *time.Timer // cancels a graceful close that takes too long
}

func newLink(ctx context.Context, id uint64, enc Encoding, post func(context.Context, core.Input)) *link {
	l := &link{id: id, enc: enc, post: post, wake: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(ctx)
	return l
}

// upgradeRefusedError is a dial that got the status 503.
type upgradeRefusedError struct{ error }

func (e upgradeRefusedError) Unwrap() error { return e.error }

// run dials, and serves the connection until it ends.
func (l *link) run(dial dialer, url string) {
	defer l.ended()
	dialling, cancel := context.WithTimeout(l.ctx, dialTimeout)
	s, err := dial(dialling, url, func() { l.post(l.ctx, core.Pinged{Conn: l.id}) })
	cancel()
	if err != nil {
		_, refused := errors.AsType[upgradeRefusedError](err)
		l.post(l.ctx, core.Lost{Conn: l.id, Err: fmt.Errorf("connect: %w", err), Refused: refused})
		return
	}
	defer s.CloseNow()
	l.post(l.ctx, core.Dialled{Conn: l.id})
	var writer sync.WaitGroup
	writer.Go(func() { l.write(s) })
	code, err := l.read(s)
	l.post(l.ctx, core.Lost{Conn: l.id, Code: code, Err: err})
	l.cancel()
	writer.Wait()
}

// read until the connection ends.
func (l *link) read(s socket) (int, error) {
	for {
		data, err := s.Read(l.ctx)
		if err != nil {
			var closed websocket.CloseError
			if errors.As(err, &closed) {
				return closeCode(closed), fmt.Errorf("the server closed: %d %s", closed.Code, closed.Reason)
			}
			return 0, fmt.Errorf("read: %w", err)
		}
		frames, err := l.enc.parse(data)
		if err != nil {
			return 0, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		l.post(l.ctx, core.Frames{Conn: l.id, Frames: frames})
	}
}

// closeCode returns 0, as for a broken network, if hello came late. That close has the code of a
// refused token, although the server has seen none.
func closeCode(closed websocket.CloseError) int {
	if strings.HasPrefix(closed.Reason, "no hello in time") {
		return 0
	}
	return int(closed.Code)
}

// ended cancels the link and stops its close timer.
func (l *link) ended() {
	l.cancel()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit != nil {
		l.limit.Stop()
	}
}

// send queues a frame. It does not block.
func (l *link) send(f *clientpb.ClientFrame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) >= linkQueue && (f.GetTyping() != nil || f.GetSignalTo() != nil) {
		return
	}
	l.queue = append(l.queue, f)
	l.nudge()
}

// leave closes the connection once the queue is written, or after closeTimeout.
func (l *link) leave(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaving = reason
	l.limit = time.AfterFunc(closeTimeout, l.cancel)
	l.nudge()
}

func (l *link) nudge() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// write sends the queued frames in as few messages as possible.
func (l *link) write(s socket) {
	defer l.cancel() // the reader ends with the writer
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.wake:
		}
		l.mu.Lock()
		batch, leaving := l.queue, l.leaving
		l.queue = nil
		l.mu.Unlock()
		if err := l.writeAll(l.ctx, s, batch); err != nil {
			s.CloseNow() // the reader reports the error
			<-l.ctx.Done()
			return
		}
		if leaving != "" {
			s.Close(leaving)
			return
		}
	}
}

func (l *link) writeAll(ctx context.Context, s socket, frames []*clientpb.ClientFrame) error {
	var message []byte
	count := 0
	for _, f := range frames {
		longer, err := l.enc.appendFrame(message, f)
		if err != nil {
			return err
		}
		// One large frame may fill a message by itself, as the server bounds it.
		if count > 0 && (len(longer) > batchBytes || count >= batchFrames) {
			if err := s.Write(ctx, message); err != nil {
				return err
			}
			if longer, err = l.enc.appendFrame(nil, f); err != nil {
				return err
			}
			count = 0
		}
		message = longer
		count++
	}
	if count == 0 {
		return nil
	}
	return s.Write(ctx, message)
}

// webSocket is the real socket.
type webSocket struct {
	conn *websocket.Conn
	typ  websocket.MessageType
}

// dialWebSocket returns the real dialer.
func dialWebSocket(enc Encoding, h *http.Client) dialer {
	return func(ctx context.Context, url string, heard func()) (socket, error) {
		conn, resp, err := websocket.Dial(ctx, url, &websocket.DialOptions{
			HTTPClient:     h,
			Subprotocols:   []string{enc.subprotocol()},
			OnPingReceived: func(context.Context, []byte) bool { heard(); return true },
		})
		if err != nil {
			if resp != nil && resp.Body != nil {
				resp.Body.Close()
			}
			if resp != nil && resp.StatusCode == http.StatusServiceUnavailable {
				return nil, upgradeRefusedError{err}
			}
			return nil, err
		}
		if got := conn.Subprotocol(); got != enc.subprotocol() {
			_ = conn.CloseNow()
			return nil, fmt.Errorf("%w: requested subprotocol %s, got %q; a proxy may have dropped the header", ErrProtocol, enc.subprotocol(), got)
		}
		conn.SetReadLimit(readLimit)
		return &webSocket{conn: conn, typ: enc.messageType()}, nil
	}
}

func (w *webSocket) Read(ctx context.Context) ([]byte, error) {
	_, data, err := w.conn.Read(ctx)
	return data, err
}

func (w *webSocket) Write(ctx context.Context, b []byte) error {
	return w.conn.Write(ctx, w.typ, b)
}

func (w *webSocket) Close(reason string) { _ = w.conn.Close(websocket.StatusNormalClosure, reason) }
func (w *webSocket) CloseNow()           { _ = w.conn.CloseNow() }
