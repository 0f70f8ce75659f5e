package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	nodesTried  = 4               // for one call
	nodeTimeout = 7 * time.Second // per node, if another remains; a node answers within 5 s
)

// nodes are the nodes that REST calls may go to.
type nodes struct {
	configured base

	mu    sync.Mutex
	last  base // which answered last; guarded by mu, as is other
	other []base
}

func newNodes(configured base) *nodes { return &nodes{configured: configured, last: configured} }

// learn replaces the known nodes, given by their WebSocket URLs.
func (n *nodes) learn(urls []string) {
	var list []base
	for _, text := range urls {
		if b, err := parseBase(text); err == nil {
			list = append(list, b)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.other = list
}

// candidates returns the nodes to try: the last that answered, the configured one,
// then others.
func (n *nodes) candidates() []base {
	n.mu.Lock()
	defer n.mu.Unlock()
	turns := []base{n.last}
	for _, b := range append([]base{n.configured}, n.other...) {
		if len(turns) < nodesTried && !slices.Contains(turns, b) {
			turns = append(turns, b)
		}
	}
	return turns
}

func (n *nodes) answered(b base) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = b
}

// each tries the nodes in order until one answers. A call that is not idempotent
// moves on only if it cannot have reached a node.
func (n *nodes) each(ctx context.Context, twice bool, call func(ctx context.Context, b base) error) error {
	turns := n.candidates()
	for i, b := range turns {
		last := i == len(turns)-1
		err := n.try(ctx, b, last, call)
		if last || !tryAnother(err, twice) || ctx.Err() != nil {
			return err
		}
	}
	return nil // unreachable: there is at least one candidate
}

func (n *nodes) try(ctx context.Context, b base, last bool, call func(ctx context.Context, b base) error) error {
	if !last {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
	}
	err := call(ctx, b)
	if !tryAnother(err, true) {
		n.answered(b)
	}
	return err
}

// tryAnother reports whether trying another node is useful and safe. A node that is
// cut off answers unavailable with no retry delay; a delay must be obeyed.
func tryAnother(err error, twice bool) bool {
	var none noAnswer
	if errors.As(err, &none) {
		return twice || dialFailed(err)
	}
	var said *Error
	return twice && errors.As(err, &said) && said.Code == ErrUnavailable && said.RetryAfter == 0
}

// noAnswer is why a node did not answer a call.
type noAnswer struct{ error }

func (e noAnswer) Unwrap() error { return e.error }

// dialFailed reports whether no connection was established.
func dialFailed(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// repeatable reports whether a call may safely be made twice. An extra token, media link
// or renewal is harmless. A password change is not repeatable, because it needs the old password.
func repeatable(method, path string) bool {
	if method == http.MethodPost && strings.HasPrefix(path, pathMedia+"/") {
		return true
	}
	return method == http.MethodGet || method == http.MethodPut && !strings.HasSuffix(path, pathPassword) || strings.HasPrefix(path, pathTokens) ||
		path == "/v1/identities" || path == "/v1/prekeys/claim"
}
