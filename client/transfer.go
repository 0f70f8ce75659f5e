package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"
)

const (
	transferRounds = 7                // over all nodes, without progress
	transferStall  = 45 * time.Second // without a byte; the server gives up after 30 s
	transferWait   = time.Minute      // the longest Retry-After that a transfer waits for
)

var errStalled = fmt.Errorf("the transfer stalled for %v", transferStall)

// attempt is one try of a transfer, at one node.
type attempt struct {
	http     *http.Client
	node     base
	token    string
	watchdog *time.Timer
	status   int  // of the last response
	advanced bool // the transfer got further than before
}

// transfer calls try until it succeeds or fails for good. Unlike other calls, a transfer
// has no deadline while bytes move. Each attempt takes the current token, and a failed
// one moves to the next node. Once all nodes have failed, it backs off.
func (c *Client) transfer(ctx context.Context, try func(context.Context, *attempt) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.ctx, func() { cancel(ErrClosed) })()
	nodes, backoff := c.rest.nodes.candidates(), c.cfg.Backoff
	expired := ""
	for turn, failures := 0, 0; ; turn++ {
		a := &attempt{http: c.rest.http, node: nodes[turn%len(nodes)]}
		var err error
		if a.token, err = c.bearer(ctx, expired); err == nil {
			err = a.run(ctx, try)
		}
		if err == nil {
			c.rest.nodes.answered(a.node)
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if tokenExpired(err) {
			expired = a.token
		}
		if failures++; a.advanced {
			failures, backoff = 0, c.cfg.Backoff
		}
		wait, ok := temporary(err)
		if !ok || failures == transferRounds*len(nodes) {
			return err
		}
		if (turn+1)%len(nodes) == 0 {
			wait, backoff = max(wait, backoff), min(2*backoff, c.cfg.MaxBackoff)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// temporary reports whether another attempt may succeed, and the least wait before it.
func temporary(err error) (time.Duration, bool) {
	var said *Error
	switch {
	case errors.As(err, &noAnswer{}):
		return 0, true
	case !errors.As(err, &said), said.Reason == ReasonMediaQuota, said.Reason == ReasonDiskFull, said.RetryAfter > transferWait:
		return 0, false
	}
	return said.RetryAfter, said.Retryable || said.Code == ErrUnavailable || said.Reason == ReasonTokenExpired
}

func (a *attempt) run(ctx context.Context, try func(context.Context, *attempt) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.watchdog = time.AfterFunc(transferStall, func() { cancel(errStalled) })
	defer a.watchdog.Stop()
	return try(ctx, a)
}

// moved postpones the watchdog.
func (a *attempt) moved() { a.watchdog.Reset(transferStall) }

// do makes a request. Unless there is an error, the caller closes the response's body.
func (a *attempt) do(ctx context.Context, method, path string, header http.Header, body *uploadBody) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, a.node.rest(path), nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	req.Header.Set("Authorization", "Bearer "+a.token)
	req.Header.Set("Accept-Encoding", "identity") // offsets count the stored bytes
	if body != nil && body.left() > 0 {
		req.Body, req.ContentLength = io.NopCloser(body), body.left()
		start := body.offset
		req.GetBody = func() (io.ReadCloser, error) { // for a redirect
			if err := body.stop(); err != nil {
				return nil, err
			}
			body = &uploadBody{upload: body.upload, attempt: a, offset: start}
			return io.NopCloser(body), nil
		}
	}
	a.status = 0
	resp, err := a.http.Do(req)
	if body != nil {
		if failed := body.stop(); failed != nil {
			if err == nil {
				resp.Body.Close()
			}
			return nil, failed
		}
	}
	if err != nil {
		return nil, noAnswer{err}
	}
	a.moved()
	if a.status = resp.StatusCode; a.status < http.StatusMultipleChoices {
		return resp, nil
	}
	defer resp.Body.Close()
	data, _ := io.ReadAll(io.LimitReader(resp.Body, restBody)) // without it, the status decides
	err = problemOf(resp, data)
	if errors.As(err, new(*Error)) {
		return nil, err
	}
	// A proxy has answered, or the response to a HEAD has no body.
	switch {
	case a.status == http.StatusRequestEntityTooLarge:
		err = fmt.Errorf("%w: %w", ErrPayloadTooLarge, err)
	case a.status == http.StatusUnauthorized && method == http.MethodHead: // the token may have expired meanwhile
		err = noAnswer{fmt.Errorf("%w: %w", ErrUnauthenticated, err)}
	case a.status >= http.StatusInternalServerError, a.status == http.StatusTooManyRequests:
		err = noAnswer{err}
	}
	return nil, err
}
