package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/status"
)

// catchUpLooks is how many looks, a quarter of a pause apart, replicas get to catch up without --wait.
const catchUpLooks = 12

const lookTimeout = 10 * time.Second // a node gives up after 5 s, and says why

// undecided is the result of a look that calls for another, even without --wait.
type undecided struct{ error }

var (
	errNotOK       = errors.New("the cluster is not OK")
	errUnconfirmed = undecided{errors.New("it has not stayed OK for long enough")}
)

// checkStatus is `status --check`. It prints the last status that it saw.
func (c *call) checkStatus(ctx context.Context) error {
	if c.metrics != "" {
		return c.checkMetrics(ctx)
	}
	var last *status.Cluster
	var progress catchUp
	err := c.await(ctx, c.pause/4, catchUpLooks, func(ctx context.Context) error {
		s, err := c.fetchStatus(ctx)
		if last = &s; err != nil {
			last, progress = nil, catchUp{}
			return err
		}
		return progress.look(s)
	})
	switch {
	case last == nil, last.OK && err != nil: // the output would contradict the exit code
	case c.json:
		return errors.Join(err, c.print(last))
	default:
		show(c.out, *last)
	}
	return err
}

// await repeats look until it succeeds or --wait has passed. After that it goes on only while
// the result is undecided, for the given number of looks.
func (c *call) await(ctx context.Context, pause time.Duration, looks int, look func(context.Context) error) error {
	for until := time.Now().Add(c.wait); ; {
		limited, cancel := context.WithTimeout(ctx, lookTimeout)
		err := look(limited)
		cancel()
		refused, _ := errors.AsType[*responseError](err)
		if err == nil || errors.Is(err, errTLS) || refused != nil && refused.status < http.StatusInternalServerError {
			return err
		}
		if !time.Now().Before(until) {
			if looks--; looks < 0 || !errors.As(err, new(undecided)) {
				return fmt.Errorf("%w: %w", errNotOK, err)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errNotOK, err)
		case <-time.After(pause):
		}
	}
}

// catchUp confirms an OK. One status allows a replica to lag, as it does under load, and may
// predate a node's stop. So the cluster must stay OK, on the same processes, until every replica
// has what its leader had at the first look.
type catchUp struct {
	started []time.Time
	missing map[replica]uint64 // the index that each must reach
}

type replica struct {
	group uint32
	node  uint16
}

func (p *catchUp) look(s status.Cluster) error {
	if !s.OK {
		*p = catchUp{}
		err := errors.New(s.Summary())
		if !slices.ContainsFunc(s.Members, func(m status.Member) bool { return !m.Answers }) &&
			slices.ContainsFunc(s.Groups, func(g status.RaftGroup) bool { return g.Leader == 0 }) {
			return undecided{err} // no node reports a group while its leader hands over
		}
		return err
	}
	var started []time.Time
	for _, m := range s.Members {
		if m.Traffic != nil {
			started = append(started, m.Traffic.StartedAt)
		}
	}
	first := p.missing == nil || !slices.EqualFunc(started, p.started, time.Time.Equal)
	missing, err := map[replica]uint64{}, error(nil)
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			goal, waiting := p.missing[replica{g.Group, r.Number}]
			if first {
				goal, waiting = g.Last, true
			}
			if waiting && r.Lag > 0 && g.Last < goal+r.Lag {
				missing[replica{g.Group, r.Number}] = goal
				err = undecided{fmt.Errorf("node %d is still catching up", r.Number)}
			}
		}
	}
	if *p = (catchUp{started, missing}); first && err == nil {
		return errUnconfirmed
	}
	return err
}
