package hasher

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Start starts a child, which exits when the context ends or it is closed.
type Start func(context.Context) (io.ReadWriteCloser, error)

// Pool manages the children. It starts them on demand and keeps them, because a fork copies the
// descriptor table, which is slow with a million connections.
type Pool struct {
	// Immutable.
	start   Start
	log     *slog.Logger
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	free     []*child // the last is taken first, so that few are started
	notUntil time.Time
}

// child is a slot for one process; pipes is nil if none runs.
type child struct {
	pipes   io.ReadWriteCloser
	results *json.Decoder
}

// New returns a pool of at most size children. The caller must close it.
func New(size int, start Start, log *slog.Logger) *Pool {
	p := &Pool{start: start, log: log}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	for range size {
		p.free = append(p.free, &child{})
	}
	return p
}

// Try runs the job in a child. It returns false at once if no child is free, and after
// limits.HasherTimeout if the machine is too busy. Any goroutine may call it.
func (p *Pool) Try(j Job) (Result, bool) {
	done := make(chan Result, 1)
	if !p.begin(j, done) {
		return Result{}, false
	}
	select {
	case r, ok := <-done:
		return r, ok
	case <-time.After(limits.HasherTimeout):
		return Result{}, false
	}
}

// begin starts the job. The child becomes free only after it has answered, even if the caller has
// left, so no caller receives the hash of another password.
func (p *Pool) begin(j Job, done chan<- Result) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.free) - 1
	if last < 0 || p.ctx.Err() != nil || time.Now().Before(p.notUntil) {
		return false
	}
	c := p.free[last]
	p.free = p.free[:last]
	p.running.Go(func() {
		defer close(done)
		r, err := p.ask(c, j)
		if p.release(c, err); err == nil {
			done <- r
		}
	})
	return true
}

func (p *Pool) ask(c *child, j Job) (r Result, err error) {
	if c.pipes == nil {
		pipes, err := p.start(p.ctx)
		if err != nil {
			return r, err
		}
		*c = child{pipes, json.NewDecoder(pipes)}
	}
	if err := json.NewEncoder(c.pipes).Encode(j); err != nil {
		return r, err
	}
	if err := c.results.Decode(&r); err != nil {
		return r, err
	}
	if len(r.Hash) != int(j.Length) {
		return r, fmt.Errorf("a hash of %d bytes, not %d", len(r.Hash), j.Length)
	}
	return r, nil
}

func (p *Pool) release(c *child, failed error) {
	if failed != nil {
		if failed = errors.Join(failed, c.end()); p.ctx.Err() == nil {
			p.log.Warn("password hashing process failed; hashing in the node for now", "for", limits.HasherRetry, "err", failed)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, c)
	if failed != nil {
		p.notUntil = time.Now().Add(limits.HasherRetry)
	}
}

func (c *child) end() (err error) {
	if c.pipes != nil {
		err = c.pipes.Close()
	}
	*c = child{}
	return err
}

// Close ends the children and waits for them.
func (p *Pool) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.running.Wait()
	for _, c := range p.free {
		_ = c.end() // the error only reports the kill
	}
}
