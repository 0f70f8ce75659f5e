package client

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

// purgePause is the least time between two rewrites of the store, because other users can cause them.
const purgePause = 5 * time.Second

// purgeMark is a record that asks the next run for the rewrite, if this run crashes first.
const purgeMark = "purge"

func isPurgeMark(r Record) bool { return r.Key == purgeMark }

// compacter is a Store that keeps earlier values on disk until it is rewritten.
type compacter interface {
	Compact(ctx context.Context) error
}

// purging is the loop's plan for removing deleted text from the disk.
type purging struct {
	wanted    bool
	notBefore time.Time
}

// sooner returns the time of the rewrite if that comes before next. A zero time means never.
func (p purging) sooner(next time.Time) time.Time {
	if p.wanted && (next.IsZero() || p.notBefore.Before(next)) {
		return p.notBefore
	}
	return next
}

func (l *loop) requestPurge() {
	if _, ok := l.c.store.(compacter); ok && !l.purging.wanted && !l.broken && !l.c.loggedOut.Load() {
		l.purging.wanted = true
		l.records = append(l.records, Record{Key: purgeMark, Value: []byte{}})
	}
}

func (l *loop) purgeIfDue(ctx context.Context) error {
	if !l.purging.wanted || time.Now().Before(l.purging.notBefore) && l.machine.Status().Phase != core.Stopped {
		return nil
	}
	l.purging = purging{notBefore: time.Now().Add(purgePause)}
	if err := l.c.compact(ctx); err != nil {
		return err
	}
	return l.c.store.Apply(ctx, []Record{{Key: purgeMark}})
}

func (c *Client) compact(ctx context.Context) error {
	if store, ok := c.store.(compacter); ok {
		return store.Compact(ctx)
	}
	return c.store.Sync(ctx)
}

// empty replaces all records of the store with those that remain.
func (c *Client) empty(ctx context.Context, remaining ...Record) error {
	records, err := c.store.Load(ctx)
	for i := range records {
		records[i].Value = nil
	}
	if err == nil {
		err = c.store.Apply(ctx, append(records, remaining...))
	}
	if err == nil {
		err = c.compact(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStore, err)
	}
	return nil
}
