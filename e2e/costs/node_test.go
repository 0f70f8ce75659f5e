package costs

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/store"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/session"
)

const shards = 64

func shardOf(id string) uint32 { return placement.ShardOf(id, shards) }

// node is one event loop that leads every shard.
type node struct {
	t        *testing.T
	now      time.Time
	store    *store.Store
	readers  *store.Readers
	loaded   chan struct{} // a reader has finished
	table    *route.ShardTable
	groups   []*raftGroup
	sessions *session.Gateway
	answer   *nodepb.Answer // the last one

	mutations, logBytes int
}

// raftGroup holds a shard's proposal until the end of the round.
type raftGroup struct {
	*host.Shard
	token uint64 // 0 if nothing is proposed
	data  []byte
}

func (g *raftGroup) Propose(token uint64, data []byte) error {
	g.token, g.data = token, data
	return nil
}

func (g *raftGroup) Read(token uint64) error { return g.Propose(token, nil) }

func newNode(t *testing.T, hibernateAfter time.Duration, devices *town) *node {
	n := &node{t: t, now: time.UnixMilli(1_750_000_000_000), table: route.NewShardTable(), loaded: make(chan struct{}, 1)}
	log, level := slog.New(slog.DiscardHandler), func() feature.Level { return feature.Newest }

	var err error
	n.store, err = store.Open(store.Config{
		Dir: t.TempDir(), Split: mailbox.Part, SeldomRead: history.SeldomRead, Metrics: store.NewMetrics(prometheus.NewRegistry()), Logger: log,
	})
	n.check(err)
	n.readers = n.store.NewReaders(1, limits.Loads, func() {
		select {
		case n.loaded <- struct{}{}:
		default:
		}
	})
	system := host.NewSystem()
	t.Cleanup(func() {
		n.readers.Close()
		system.Close()
		n.check(n.store.Close())
	})

	clock := func() time.Time { return n.now }
	n.sessions, err = session.New(session.DefaultConfig(), devices, n, devices, clock, log, session.NewMetrics(nil))
	n.check(err)
	n.sessions.UseLevel(level)

	groups := group.Settings{TimeToLive: limits.TimeToLive, Members: 100, DeliveriesPerSecond: 1000, ShardOf: shardOf}
	kinds := actor.Kinds(append(group.Kinds(groups), user.Kind(user.DefaultSettings())))
	for id := uint32(1); id <= shards; id++ {
		g := &raftGroup{}
		g.Shard, err = host.New(host.Config{
			Shard: id, Space: mailbox.Space{Shard: id, Version: 1}, System: system, Kinds: kinds, ShardOf: shardOf,
			Store: n.store, Cache: n.store.Cache(), Loader: n.readers, Gateway: gateway{n.sessions, n}, Router: n.table.Relay(),
			Now: func() uint64 { return uint64(n.now.UnixMilli()) }, Level: level, Idle: hibernateAfter, Fail: n.check,
		})
		n.check(err)
		g.Bind(g)
		g.Lead(1)
		n.table.Add(id, g)
		n.groups = append(n.groups, g)
	}
	return n
}

func (n *node) check(err error) {
	if err != nil {
		n.t.Helper()
		n.t.Fatal(err)
	}
}

// Tell implements session.Users.
func (n *node) Tell(id string, in nodepb.Input) error { return n.table.Tell(shardOf(id), id, in) }

// gateway gives the sessions their messages, and the node the answers to its requests.
type gateway struct {
	*session.Gateway
	node *node
}

func (g gateway) Deliver(conn uint64, msg proto.Message) {
	if answer, ok := msg.(*nodepb.Answer); ok {
		g.node.answer = answer
		return
	}
	g.Gateway.Deliver(conn, msg)
}

func (g gateway) Left(shard uint32) { g.node.t.Errorf("shard %d has lost its leader", shard) }

// ask makes a REST request.
func (n *node) ask(id string, ask *nodepb.Ask) *nodepb.Answer {
	n.t.Helper()
	n.answer, ask.User, ask.Request = nil, id, 1
	n.check(n.Tell(id, ask))
	n.settle()
	if n.answer == nil || n.answer.GetFault() != nil {
		n.t.Fatalf("%v was answered with %v", ask, n.answer)
	}
	return n.answer
}

// settle runs rounds until only timers are left.
func (n *node) settle() {
	for busy := true; busy; {
		for n.readers.Backlog().Items > 0 {
			<-n.loaded
			n.readers.Finish()
		}
		n.table.Relay().Deliver(nil)

		committed := false
		for _, g := range n.groups {
			committed = n.commit(g) || committed
		}
		for _, g := range n.groups {
			if committed {
				g.Join(uint64(n.now.UnixMilli())) // the next pass commits it
			}
		}
		n.sessions.Flush()
		busy = committed || n.table.Relay().Pending() || n.readers.Backlog().Items > 0
	}
}

// commit proposes and commits a shard's batch, and reports whether one was due.
func (n *node) commit(g *raftGroup) bool {
	if g.Flush(); g.token == 0 {
		wait, ok := g.NextFlush(uint64(n.now.UnixMilli()))
		return ok && wait == 0
	}
	token := g.token
	g.token = 0
	if g.data == nil {
		g.Confirmed(token)
		return true
	}

	n.logBytes += len(g.data)
	for range mailbox.OwnBatch(1, g.data).Mutations() {
		n.mutations++
	}
	n.check(g.Apply(1, 1, g.data))
	g.Committed(token)
	return true
}

// checkpoint returns how many rows it has written to Badger.
func (n *node) checkpoint() (rows int) {
	frozen, ok := n.store.Freeze()
	if !ok {
		return 0
	}
	frozen.Expedite()
	err := frozen.Write(n.t.Context())
	n.store.Thaw(frozen, err)
	n.check(err)
	return frozen.Len()
}
