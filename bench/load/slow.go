package load

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"syscall"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/transport/poll"
)

// slowWork is what would block the loop: TLS handshakes and renewals of tokens, each in a goroutine.
// Connect.AtOnce bounds them.
type slowWork struct {
	ctx     context.Context // ends with Engine.Run
	wake    func()          // the loop
	slots   poll.HandshakeSlots
	configs []*tls.Config // by target
	running sync.WaitGroup

	// Owned by the loop.
	started int
	latest  map[int]int // the number of each connection's latest step

	mu   sync.Mutex
	done []func()
}

// finishFunc continues on the loop. current is false if the connection was dropped meanwhile.
type finishFunc func(current bool)

// allow prepares for start. The function that it returns ends all work.
func (s *slowWork) allow(ctx context.Context, wake func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	s.ctx, s.wake, s.latest, s.slots = ctx, wake, map[int]int{}, poll.NewHandshakeSlots()
	return func() {
		cancel()
		s.running.Wait()
		clear(s.latest)
		s.finish()
	}
}

// start runs a step of a connection's dial in a goroutine.
func (s *slowWork) start(conn int, work func(context.Context) finishFunc) {
	s.started++
	number := s.started
	s.latest[conn] = number
	s.running.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, greetLimit)
		defer cancel()
		finish := work(ctx)

		s.mu.Lock()
		s.done = append(s.done, func() { finish(s.latest[conn] == number) })
		s.mu.Unlock()
		s.wake()
	})
}

// finish continues, on the loop, with the steps that have ended.
func (s *slowWork) finish() {
	s.mu.Lock()
	done := s.done
	s.done = nil
	s.mu.Unlock()
	for _, finish := range done {
		finish()
	}
}

func (e *Engine) dialTLS(i int) {
	target := e.conns[i].target
	source, err := e.source(i)
	if err != nil {
		e.lose(i, err)
		return
	}
	e.slow.start(i, func(ctx context.Context) finishFunc {
		t, err := e.slow.handshake(ctx, &e.setup.Targets[target], e.slow.configs[target], source)
		return func(current bool) {
			switch {
			case current && err == nil:
				id, err := e.loop.AttachTLS(t)
				e.attached(i, id, err)
			case current:
				e.lose(i, err)
			case err == nil:
				t.WriteAndClose(nil)
			}
		}
	})
}

func (s *slowWork) handshake(ctx context.Context, to *endpoint.Endpoint, config *tls.Config, source netip.Addr) (t *poll.TLS, err error) {
	dialer := net.Dialer{Control: func(_, _ string, socket syscall.RawConn) (bindErr error) {
		err := socket.Control(func(fd uintptr) { bindErr = bindSource(int(fd), source) })
		return errors.Join(err, bindErr)
	}}
	socket, err := dialer.DialContext(ctx, "tcp", to.IP.String())
	if err != nil {
		return nil, err
	}
	conn := tls.Client(&poll.TLSSocket{Conn: socket, Handshakes: s.slots}, config)
	if err = conn.HandshakeContext(ctx); err == nil {
		t, _, err = poll.DetachTLS(conn) // the node sends nothing before the request
	}
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	return t, nil
}

type tokenState uint8

const (
	tokenWorks   tokenState = iota
	tokenRefused            // the next dial renews it first
	tokenRenewed            // and not welcomed yet
)

// renewToken replaces a token that has expired, and then dials again.
func (e *Engine) renewToken(i int) {
	c := &e.conns[i]
	to, refresh := &e.setup.Targets[c.target], c.refresh
	e.slow.start(i, func(ctx context.Context) finishFunc {
		token, err := newToken(ctx, to, refresh)
		return func(current bool) {
			switch {
			case !current:
			case errors.Is(err, errRefreshRefused):
				e.lose(i, closeError{codeUnlinked, err.Error()})
			case err != nil:
				e.lose(i, err)
			default:
				e.counts.renewals++
				c.token, c.tokenState = token, tokenRenewed
				e.drop(i)
				e.queue = append(e.queue, int32(i))
			}
		}
	})
}

var errRefreshRefused = errors.New("its token and its refresh token were refused")

// tokenAnswerMax bounds the response that has a token.
const tokenAnswerMax = 64 << 10

func newToken(ctx context.Context, to *endpoint.Endpoint, refresh string) (string, error) {
	body, err := json.Marshal(map[string]string{"refreshToken": refresh})
	if err != nil {
		return "", err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL()+"/v1/tokens", bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")

	transport := to.Transport()
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", fmt.Errorf("renew a token: %w", err)
	}
	defer response.Body.Close()
	switch {
	case response.StatusCode == http.StatusUnauthorized:
		return "", errRefreshRefused
	case response.StatusCode >= http.StatusMultipleChoices:
		return "", fmt.Errorf("renew a token: status %d", response.StatusCode)
	}

	var answer struct{ Token string }
	err = json.NewDecoder(io.LimitReader(response.Body, tokenAnswerMax)).Decode(&answer)
	return answer.Token, err
}
