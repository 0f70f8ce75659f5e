package session

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// tokenChecks has a worker check the tokens of upgrades and hellos. A signature would take a quarter
// of the loop's time for a visit, and no cache holds the tokens of all phones.
//
// The loop checks a token itself if limits.TokenChecks are open, or if a frame follows the hello before
// the result. So a client without a valid token can make the node keep only its hello, and a flood
// of bad tokens slows the loop's reading instead of getting other clients refused.
type tokenChecks struct {
	part
	recognize func(token string) (Identity, bool) // nil without a worker
	post      func(func()) bool

	open       int              // checks whose results the loop has yet to take
	todo, done chan *tokenCheck // each has space for all open checks
}

// tokenCheck is the check of one token, for a session that awaits its hello.
type tokenCheck struct {
	session *session
	token   string
	hello   *clientpb.Hello // waits for the result; nil if only the upgrade has come
	dropped atomic.Bool     // nobody needs the worker's result

	// Set by the worker.
	who Identity
	err error
}

// UseTokenWorker moves the check of tokens from the loop to RunTokenWorker, except for those that
// recognize accepts at once. The Verifier must be safe for concurrent use. post is as for UseHook.
func (g *Gateway) UseTokenWorker(recognize func(token string) (Identity, bool), post func(func()) bool) {
	c := &g.tokens
	c.recognize, c.post = recognize, post
	c.todo, c.done = make(chan *tokenCheck, limits.TokenChecks), make(chan *tokenCheck, limits.TokenChecks)
}

// RunTokenWorker checks tokens until ctx ends. It needs a goroutine of its own.
func (g *Gateway) RunTokenWorker(ctx context.Context) {
	for c := &g.tokens; ; {
		select {
		case <-ctx.Done():
			return
		case x := <-c.todo:
			c.work(x)
		}
	}
}

func (c *tokenChecks) work(x *tokenCheck) {
	if !x.dropped.Load() {
		x.who, x.err = c.verifier.Identify(x.token)
	}
	c.done <- x
	c.post(c.takeResults) // if the loop's queue is full, Flush takes them
}

// tokenOf returns the token that a hello logs in with, or "".
func (s *session) tokenOf(hello *clientpb.Hello) string { return cmp.Or(hello.GetToken(), s.bearer) }

// begin checks the token of a hello, or that of the upgrade if hello is nil.
func (c *tokenChecks) begin(s *session, hello *clientpb.Hello) {
	if s.check != nil { // the upgrade's token goes first
		s.check.hello = proto.CloneOf(hello)
		return
	}

	token := s.tokenOf(hello)
	if c.recognize != nil {
		if who, ok := c.recognize(token); ok {
			c.conclude(s, token, hello, who, nil)
			return
		}
	}
	if c.open == cap(c.todo) { // both are 0 without a worker
		who, err := c.verifier.Identify(token)
		c.conclude(s, token, hello, who, err)
		return
	}

	c.open++
	s.check = &tokenCheck{session: s, token: token, hello: proto.CloneOf(hello)}
	c.todo <- s.check
}

// conclude acts on the result for a token. The hello, if there is one, may have another token.
func (c *tokenChecks) conclude(s *session, token string, hello *clientpb.Hello, who Identity, err error) {
	undecided := errors.Is(err, ErrUndecided)
	switch {
	case err != nil && !undecided:
		// A browser cannot see why an upgrade failed, so its token is refused here too. The error never contains the token.
		c.g.close(s, CloseUnauthenticated, err.Error())
	case hello == nil:
	case s.tokenOf(hello) != token:
		c.begin(s, hello)
	case undecided:
		// 4101 would make the client discard a token that may be valid.
		c.g.close(s, CloseUnavailable, "the token cannot be checked yet")
	default:
		c.g.handshake.identified(s, hello, who)
	}
}

// takeResults concludes the checks that the worker has finished.
func (c *tokenChecks) takeResults() {
	for range len(c.done) {
		x := <-c.done
		c.open--
		if !x.dropped.Load() {
			c.readClock()
			x.session.check = nil
			c.conclude(x.session, x.token, x.hello, x.who, x.err)
		}
	}
}

// before makes the session ready for a frame. Only a first hello can wait for a check.
func (c *tokenChecks) before(s *session, f *clientpb.ClientFrame) {
	if s.check != nil && (s.check.hello != nil || f.GetHello() == nil) {
		c.finishNow(s)
	}
}

// FinishHello checks the token of a connection's hello immediately, on the event loop, if a background worker has not
// finished that check yet.
func (g *Gateway) FinishHello(conn uint64) {
	if s := g.table.find(conn); s != nil && s.check != nil && s.check.hello != nil {
		g.readClock()
		g.tokens.finishNow(s)
	}
}

// finishNow concludes the session's check on the loop, if it has one.
func (c *tokenChecks) finishNow(s *session) {
	for s.check != nil {
		x := s.check
		s.dropCheck()
		who, err := c.verifier.Identify(x.token)
		c.conclude(s, x.token, x.hello, who, err)
	}
}

func (s *session) dropCheck() {
	if s.check != nil {
		s.check.dropped.Store(true)
		s.check = nil
	}
}
