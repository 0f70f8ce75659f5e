package client

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// startCipherCalls runs after a round's writes. It also wakes the callers that wait for an answer.
func (l *loop) startCipherCalls() {
	c := l.c
	if c.cipher == nil {
		return
	}
	for _, call := range c.cipher.calls {
		if !l.broken && !l.closed {
			c.wg.Go(func() { c.runCipherCall(call) })
		}
	}
	for _, call := range c.cipher.vaultCalls {
		if !l.broken && !l.closed {
			c.wg.Go(func() { c.runVaultCall(call) })
		}
	}
	c.cipher.calls, c.cipher.vaultCalls = nil, nil
	state := c.Status().State
	c.cipher.offline = state == StateWaiting || state == StateStopped
	if online := state == StateOnline; online != l.online || c.cipher.settled {
		if l.online && !online && c.cipher.machine != nil {
			c.cipher.machine.Offline()
		}
		l.online, c.cipher.settled = online, false
		c.cipherChanged.notify()
	}
}

// runCipherCall repeats a request until its answer is final, and passes that to the machine.
func (c *Client) runCipherCall(call cipherCall) {
	var in any
	if call.Body != "" {
		in = json.RawMessage(call.Body)
	}
	for limit := c.cfg.Backoff; ; limit = min(2*limit, c.cfg.MaxBackoff) {
		status, body, wait := c.tryCipherCall(call.Call, in)
		if status != 0 {
			_, _ = c.request(c.ctx, request{in: core.Resume{}, before: func() { call.machine.Answer(call.ID, status, body) }})
			c.cipherChanged.notify()
			return
		}
		if !c.pause(max(wait, rand.N(limit))) || c.Status().State == StateStopped {
			return
		}
	}
}

// pause waits for a time, or until the client comes online. It reports whether the client is still open.
func (c *Client) pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for offline := c.Status().State != StateOnline; ; {
		changed := c.cipherChanged.wait()
		if offline && c.Status().State == StateOnline {
			return true
		}
		select {
		case <-timer.C:
			return true
		case <-changed:
		case <-c.done:
			return false
		}
	}
}

// tryCipherCall returns status 0 if the request should be repeated.
func (c *Client) tryCipherCall(call e2ee.Call, in any) (status int, body []byte, wait time.Duration) {
	if c.isCheck(call) {
		defer c.takeTurn()()
	}
	var answer json.RawMessage
	var out any
	if call.Method != http.MethodDelete {
		out = &answer
	}
	err := c.call(c.ctx, "key directory", call.Method, call.Path, in, out)
	var refusal *Error
	switch {
	case err == nil:
		return http.StatusOK, answer, 0
	case !errors.As(err, &refusal): // no answer, or a proxy's
	case mustRepeat(call.Path, refusal):
		wait = refusal.RetryAfter
	default:
		body, _ = json.Marshal(map[string]string{"code": string(refusal.Code), "reason": refusal.Reason, "detail": refusal.Message})
		return http.StatusBadRequest, body, 0
	}
	c.log().Info("a request for encryption failed, and will be repeated", "err", err)
	return 0, nil, wait
}

// withCipher runs f on the loop, and again after each answer of the server while it returns true.
// What f has changed is durable when withCipher returns.
func (c *Client) withCipher(ctx context.Context, f func(*e2ee.Machine) (wait bool, err error)) error {
	if c.cipher == nil {
		return ErrNoEncryption
	}
	for {
		changed := c.cipherChanged.wait()
		var wait bool
		var failure error
		reply, err := c.request(ctx, request{in: core.Resume{}, before: func() {
			if wait, failure = true, nil; c.cipher.machine != nil {
				wait, failure = f(c.cipher.machine)
			}
		}})
		if done, ok := reply.(core.Done); ok && err == nil {
			err = c.translate(done.Err)
		}
		var refusal *e2ee.Refusal
		switch {
		case err != nil:
			return err
		case errors.As(failure, &refusal):
			return refusalError(refusal)
		case failure != nil || !wait:
			return failure
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return c.withCause(ctx.Err())
		case <-c.done:
			return ErrClosed
		}
	}
}

// seal is withCipher for a function that encrypts.
func (c *Client) seal(ctx context.Context, f func(*e2ee.Machine) e2ee.Sealed) (sealed e2ee.Sealed, err error) {
	err = c.withCipher(ctx, func(m *e2ee.Machine) (bool, error) {
		if sealed = f(m); sealed.Refusal != nil {
			return false, sealed.Refusal
		}
		return sealed.Wait, nil
	})
	return sealed, err
}

// broadcast wakes all goroutines that have called wait.
type broadcast struct {
	mu      sync.Mutex
	waiting chan struct{}
}

func (b *broadcast) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == nil {
		b.waiting = make(chan struct{})
	}
	return b.waiting
}

func (b *broadcast) notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting != nil {
		close(b.waiting)
		b.waiting = nil
	}
}

// mustRepeat reports whether a refused request is repeated without telling the machine.
func mustRepeat(path string, refusal *Error) bool {
	if refusal.Reason == ReasonQuarantined || isLookupLimit(path, refusal) {
		return false
	}
	return refusal.Retryable || refusal.Code == ErrUnavailable || refusal.Code == ErrUnauthenticated || refusal.Code == ErrInternal
}

// isLookupLimit reports whether identities were refused for the rest of the day. Waiting for that
// would hold back the messages to all users in the call.
func isLookupLimit(path string, refusal *Error) bool {
	return path == pathIdentities && refusal.Reason == "too_many_lookups"
}
