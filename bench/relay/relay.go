// Package relay is the server of `rookery bench floor`. It does only what no durable server can
// avoid: it exchanges the frames of direct chats on one epoll loop, and appends and syncs what it
// has read before it answers. It trusts its clients, and recovers nothing after a restart.
package relay

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// Command is the subcommand of bench that runs a relay. Its arguments are those of Serve, the last as WithTLS or absent.
const Command, WithTLS = "relay", "tls"

const handshakeTimeout = 10 * time.Second

type relay struct {
	// Owned by the loop.
	loop    *poll.Loop
	log     *log
	mail    mail
	conns   []conn // by the index of their ID
	decoder *frames.Decoder
	header  []byte
	failed  error

	// Shared with the HTTP handlers.
	mu       sync.Mutex
	upgraded []socket // that the loop has yet to take
	stopped  bool
}

type conn struct {
	user     *user // nil before hello
	parser   ws.Parser
	assembly ws.Assembly
}

// Serve relays until ctx ends, or a client breaks the protocol. It creates the log file. With TLS, its
// certificate is self-signed.
func Serve(ctx context.Context, address, logPath string, withTLS bool) (err error) {
	if !poll.Supported {
		return errors.New("relay: it needs epoll, which only Linux has")
	}
	r := &relay{mail: mail{users: map[string]*user{}}, decoder: frames.NewDecoder()}
	if r.log, err = createLog(logPath); err != nil {
		return fmt.Errorf("relay: %w", err)
	}
	defer func() { err = errors.Join(err, r.log.file.Close()) }()
	if r.loop, err = poll.New(poll.Config{Gather: limits.GatherDelay}, r); err != nil {
		return fmt.Errorf("relay: %w", err)
	}
	defer func() { err = errors.Join(err, r.stop()) }()

	listener, err := listen(address, withTLS)
	if err != nil {
		return fmt.Errorf("relay: %w", err)
	}
	server := &http.Server{Handler: r.routes(), ReadHeaderTimeout: handshakeTimeout}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // until Close
	defer serving.Wait()
	defer func() { err = errors.Join(err, server.Close()) }()

	defer context.AfterFunc(ctx, func() { r.handOver() })()
	for ctx.Err() == nil {
		if err := r.round(); err != nil {
			return fmt.Errorf("relay: %w", err)
		}
	}
	return nil
}

// routes are those of a node that the bench needs.
func (r *relay) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/readyz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "rookery_raftlog_sync_seconds_count", r.log.syncs.Load())
	})
	mux.HandleFunc("/v1/ws", func(w http.ResponseWriter, request *http.Request) {
		h, err := ws.Upgrade(w, request, handshakeTimeout)
		if err != nil {
			return // the client has its answer
		}
		s, err := detach(h.Conn)
		if err != nil {
			_ = h.Conn.Close() // the client tries again
		} else if !r.handOver(s) {
			s.close()
		}
	})
	return mux
}

// handOver wakes the loop and gives it the sockets, unless it has stopped.
func (r *relay) handOver(sockets ...socket) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return false
	}
	r.upgraded = append(r.upgraded, sockets...)
	r.loop.Wake()
	return true
}

func (r *relay) attachUpgraded() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.upgraded {
		id, attachErr := s.attach(r.loop)
		err = errors.Join(err, attachErr)
		for len(r.conns) <= int(id.Index()) {
			r.conns = append(r.conns, conn{})
		}
	}
	r.upgraded = r.upgraded[:0]
	return err
}

func (r *relay) stop() error {
	r.mu.Lock()
	r.stopped = true
	r.mu.Unlock()
	return errors.Join(r.attachUpgraded(), r.loop.Stop())
}

// round reads, syncs and answers. What needs no answer, such as the ack of a receipt, waits for
// the sync of a later round.
func (r *relay) round() error {
	if err := errors.Join(r.loop.Wait(-1), r.failed, r.attachUpgraded()); err != nil {
		return err
	}
	if len(r.mail.answered) == 0 {
		return nil
	}
	if err := r.log.commit(); err != nil {
		return err
	}
	for _, u := range r.mail.answered {
		if u.conn != 0 && len(u.out) > 0 {
			r.header = ws.AppendHeader(r.header[:0], ws.Binary, len(u.out))
			r.loop.Write(u.conn, r.header, u.out)
		}
		u.out = u.out[:0]
	}
	r.mail.answered = r.mail.answered[:0]
	r.loop.Flush()
	return nil
}

// Data is the loop's callback for bytes read.
func (r *relay) Data(id poll.ID, b []byte) {
	c := &r.conns[id.Index()]
	r.mail.now = uint64(time.Now().UnixMilli())
	for r.failed == nil {
		event, n := c.parser.Next(b, &c.assembly, limits.Message)
		b = b[n:]
		switch event.Kind {
		case ws.None:
			return
		case ws.GotMessage:
			r.failed = r.message(id, c, event.Data)
		case ws.GotFault:
			r.failed = event.Fault
		case ws.GotClose: // a visit ends
			r.Gone(id, nil)
			return
		case ws.GotPing, ws.GotPong: // the bench sends a relay none
		}
	}
}

func (r *relay) message(id poll.ID, c *conn, data []byte) (err error) {
	r.log.pending = append(r.log.pending, data...)
	take := func(f *clientpb.ClientFrame, broken *nodepb.Fault) (err error) {
		switch {
		case broken != nil:
			return errors.New(broken.GetMessage())
		case c.user != nil:
			return r.mail.take(c.user, f)
		case f.GetHello() == nil:
			return errors.New("the first frame must be hello")
		}
		c.user, err = r.mail.hello(id, f.GetHello())
		return err
	}
	for m := (frames.Message{Encoding: frames.Protobuf, Rest: data}); len(m.Rest) > 0 && err == nil; {
		err = r.decoder.Decode(&m, take)
	}
	return err
}

// Wrote is the loop's callback for a completed write.
func (*relay) Wrote(poll.ID, int) {}

// Gone is the loop's callback for an ended connection.
func (r *relay) Gone(id poll.ID, _ error) {
	c := &r.conns[id.Index()]
	if c.user != nil && c.user.conn == id {
		c.user.conn = 0
	}
	*c = conn{}
	r.loop.Close(id)
}
