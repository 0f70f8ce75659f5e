// Package observer answers an operator's questions about actors and connections for the whole cluster.
//
// The node that is asked puts the question to every member, by HTTP through the tunnels between
// nodes, and joins the answers. A node measures or traces only while that request is open. So nothing
// has to be switched off, and nothing is left when the asker disappears.
package observer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/domain/slowsend"
	"github.com/rookery-im/rookery/node/internal/diagnostics"
)

var (
	errNoCluster = errors.New("this node does not know its cluster yet")
	errStopping  = errors.New("this node is stopping; ask another")
)

// Config configures an Observer. All fields must be set, and any goroutine may call the functions.
type Config struct {
	Node   string
	Tracer *observe.Tracer
	Meter  *observe.Meter
	Shards Shards
	View   func() *control.View
	// Connections passes this node's open connections, or its recently closed connections, to visit.
	// It may call visit concurrently, and reuses each batch.
	Connections func(ctx context.Context, closed bool, visit func([]observe.Connection)) error
	// Stuck returns an error that names the actor, while a step on this node does not end.
	Stuck func() error
	// Diagnostics collects this node's part of the debug archive.
	Diagnostics diagnostics.Collector
	// Usage measures this node's disk and memory.
	Usage func(context.Context) (observe.Usage, error)
	// SlowSends has this node's slow sends and long waits.
	SlowSends *slowsend.Recorder
	// Succession returns a shard's latest leader change.
	Succession func(ctx context.Context, shard uint32) route.Succession
	// Call gets a path from another node's Handler.
	Call func(ctx context.Context, node, path string) (io.ReadCloser, error)
}

// Shards are those that a node leads.
type Shards interface {
	// Inspect describes an actor if its shard is among them, and the branches of a group.
	Inspect(ctx context.Context, id string) ([]observe.Actor, error)
	Quarantined(ctx context.Context) (observe.Quarantine, error)
}

// source is this node or another.
type source interface {
	Shards
	// Connections calls progress every limits.ListingProgress while the listing advances, and never concurrently.
	Connections(ctx context.Context, q observe.ConnectionQuery, progress func()) (observe.Connections, error)
	Measure(ctx context.Context, period time.Duration) (observe.Top, error)
	// Trace calls emit once the trace has begun, and then every limits.TraceEvery.
	Trace(ctx context.Context, user string, period time.Duration, emit func([]observe.Event) error) error
}

// Observer asks the nodes of a cluster.
type Observer struct {
	cfg     Config
	local   local
	serving context.Context
	stop    context.CancelFunc
}

// New returns an Observer. It has no goroutines between calls.
func New(cfg Config) *Observer {
	o := &Observer{cfg: cfg, local: local{cfg.Shards, cfg.Meter, cfg.Tracer, cfg.Stuck, cfg.Connections, make(chan struct{}, limits.Observers)}}
	o.serving, o.stop = context.WithCancel(context.Background())
	return o
}

// Stop ends the calls in progress, for which a node that shuts down would otherwise wait.
func (o *Observer) Stop() { o.stop() }

func (o *Observer) sourceOf(m control.Member) source {
	if m.Node == o.cfg.Node {
		return o.local
	}
	return remote{m.Node, o.cfg.Call}
}

// answer is what one node has said.
type answer[T any] struct {
	node  uint16
	value T
	err   error
}

// askAll asks the nodes at once, and waits for a period and limits.ObserveTimeout. It fails if none
// answers. Gateways are asked too, because a former data node leads shards until they have moved.
func askAll[T any](
	ctx context.Context, o *Observer, period time.Duration, ask func(context.Context, source) (T, error),
) (answers []answer[T], failures []observe.Failure, err error) {
	view := o.cfg.View()
	if view == nil {
		return nil, nil, errNoCluster
	}
	return askMembers(ctx, o, view.Members, period, ask)
}

// askMembers is like askAll, but queries only the given members.
func askMembers[T any](
	ctx context.Context, o *Observer, members []control.Member, period time.Duration, ask func(context.Context, source) (T, error),
) (answers []answer[T], failures []observe.Failure, err error) {
	ctx, cancel := context.WithTimeout(ctx, period+limits.ObserveTimeout)
	defer cancel()
	defer context.AfterFunc(o.serving, cancel)()

	all := make([]answer[T], len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			value, err := ask(ctx, o.sourceOf(m))
			if errors.Is(err, observe.ErrBusy) {
				cancel()
			}
			all[i] = answer[T]{m.Number, value, err}
		})
	}
	asking.Wait()

	failures = []observe.Failure{}
	for _, a := range all {
		switch {
		case o.serving.Err() != nil:
			return nil, nil, errStopping
		case errors.Is(a.err, observe.ErrBusy): // only this node's error keeps its type
			return nil, nil, a.err
		case a.err != nil:
			failures = append(failures, observe.Failure{Node: a.node, Error: explain(a.err)})
		default:
			answers = append(answers, a)
		}
	}
	if len(answers) == 0 {
		return nil, nil, withFailures("no node has answered", failures)
	}
	return answers, failures, nil
}

func withFailures(text string, failures []observe.Failure) error {
	for _, f := range failures {
		text += fmt.Sprintf("; node %d: %s", f.Node, f.Error)
	}
	return errors.New(text)
}

// Top measures all nodes for a period, and returns so many rows of each list.
func (o *Observer) Top(ctx context.Context, period time.Duration, rows int) (observe.Top, error) {
	answers, failures, err := askAll(ctx, o, period, func(ctx context.Context, s source) (observe.Top, error) {
		return s.Measure(ctx, period)
	})

	top := observe.Top{Seconds: period.Seconds(), Unanswered: failures}
	sends := map[string]int{}
	for _, a := range answers {
		top.Nodes = appendLoads(top.Nodes, a.node, a.value.Nodes)
		top.Shards = appendLoads(top.Shards, a.node, a.value.Shards)
		top.Actors = appendLoads(top.Actors, a.node, a.value.Actors)
		top.Partial = top.Partial || a.value.Partial
		for _, s := range a.value.Senders {
			sends[s.User] += s.Sends
		}
	}
	top.Rank(sends, rows)
	return top, err
}

func appendLoads(list []observe.Load, node uint16, loads []observe.Load) []observe.Load {
	for _, l := range loads {
		l.Node = node
		list = append(list, l)
	}
	return list
}

// Quarantined lists up to limits.TopRows quarantined actors, and counts all.
func (o *Observer) Quarantined(ctx context.Context) (observe.Quarantine, error) {
	answers, failures, err := askAll(ctx, o, 0, func(ctx context.Context, s source) (observe.Quarantine, error) {
		return s.Quarantined(ctx)
	})

	all := observe.Quarantine{Actors: []observe.QuarantinedActor{}, Unanswered: failures}
	for _, a := range answers {
		all.Total += a.value.Total
		for _, actor := range a.value.Actors {
			actor.Node = a.node
			all.Actors = append(all.Actors, actor)
		}
	}
	slices.SortFunc(all.Actors, func(a, b observe.QuarantinedActor) int {
		return cmp.Or(cmp.Compare(a.Actor, b.Actor), cmp.Compare(a.Shard, b.Shard))
	})
	all.Actors = all.Actors[:min(len(all.Actors), limits.TopRows)]
	return all, err
}
