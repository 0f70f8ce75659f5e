package host

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// groupCost counts the work of all shards. Rows are the keys whose value has changed in the end.
type groupCost struct{ entries, readIndexes, mutations, rows, activations, steps, logScans int }

// meter is a shard's Raft group and store, and counts their use.
type meter struct {
	*memory
	rig  *rig
	cost *groupCost
}

func (m meter) Propose(token uint64, data []byte) error {
	m.cost.entries++
	for range mailbox.OwnBatch(0, data).Mutations() {
		m.cost.mutations++
	}
	return m.rig.Propose(token, data)
}

func (m meter) Read(token uint64) error {
	m.cost.readIndexes++
	return m.rig.Read(token)
}

func (m meter) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if strings.HasSuffix(string(prefix), team+string(rune(mailbox.Entry))) {
		m.cost.logScans++
	}
	return m.memory.Scan(prefix, from, fn)
}

type meteredCore struct {
	actor.Core
	cost *groupCost
}

func (c meteredCore) Step(ctx actor.Context, in actor.Input) actor.Output {
	c.cost.steps++
	return c.Core.Step(ctx, in)
}

// meteredChat has actors that hibernate after a second, in the shards from 3 on.
func meteredChat(t *testing.T, shards int, cost *groupCost) *chat {
	c := newChat(t, 100)
	kinds := append(group.Kinds(group.Settings{TimeToLive: limits.TimeToLive, Members: 200, DeliveriesPerSecond: 1000, ShardOf: shardOf}), user.Kind(user.DefaultSettings()))
	for i, kind := range kinds {
		kinds[i].Load = func(id string, rows actor.Rows, att []actor.Attachment) (actor.Core, error) {
			cost.activations++
			core, err := kind.Load(id, rows, att)
			return meteredCore{core, cost}, err
		}
	}
	for n := range uint32(shards) {
		c.shards[3+n] = &rig{world: c.world, store: &memory{rows: map[string][]byte{}}}
		c.shards[3+n].open(3 + n)
	}
	for _, r := range c.each() {
		m := meter{r.store, r, cost}
		r.cfg.Kinds, r.cfg.Idle, r.cfg.Store = kinds, time.Second, m
		r.Bind(m)
	}
	c.lead(1)
	return c
}

func (c *chat) allRows() map[string]string {
	rows := map[string]string{}
	for _, r := range c.shards {
		for key, value := range r.store.rows {
			rows[key] = string(value)
		}
	}
	return rows
}

// The members of a small group share few shards, so every commit or step of a branch is paid
// for nearly each delivery. The shards are otherwise idle here, so no write finds a batch to share.
func TestCostOfAGroupMessage(t *testing.T) {
	const members, shards = 40, 30
	var cost groupCost
	c := meteredChat(t, shards, &cost)
	var names []string
	for i := range members {
		names = append(names, fmt.Sprintf("u%d-in-%d", i, 3+i%shards))
	}
	phones := c.team(names...)
	connect(c, phones...)
	var before map[string]string
	for range 2 { // the second finds every actor hibernated
		cost, before = groupCost{}, c.allRows()
		order := c.must(phones[0].send("hello")).GetSent().GetOrder()
		for _, p := range phones {
			p.ack()
		}
		c.after(50 * time.Millisecond)
		for _, p := range phones[members/2:] {
			p.read(order)
		}
		c.after(6 * time.Second)
		if r := phones[0].receipt; r.GetDelivered() != order || r.GetRead() != 0 {
			t.Fatalf("receipt %v for order %d", r, order)
		}
	}
	for key, value := range c.allRows() {
		if before[key] != value {
			cost.rows++
		}
	}
	// A shard commits the message, the acks, the trim, and that the branch has hibernated.
	most := groupCost{entries: 4*shards + 6, mutations: 235, rows: 235, activations: members + shards + 1, steps: 360}
	if cost.entries > most.entries || cost.mutations > most.mutations || cost.rows > most.rows ||
		cost.activations > most.activations || cost.steps > most.steps || cost.readIndexes+cost.logScans > 0 {
		t.Errorf("the message cost %+v, want at most %+v", cost, most)
	}
}
