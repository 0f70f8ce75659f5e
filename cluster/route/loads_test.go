package route

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// A gateway obeys an overloaded node only while that leads a shard and is heard from.
func TestOverloadReachesGateways(t *testing.T) {
	signal := overload.Signal{Delay: 300 * time.Millisecond, Limit: overload.Group}
	leader, x := newFakeNode()
	x.cfg.Load = func() Load { return Load{Overload: signal} }
	leader.run(x, time.Second)
	clear(leader.sent)
	leader.run(x, time.Second)
	var beat wirepb.Heartbeat
	if sent := leader.sent[KindHeartbeat]; len(sent) != 10 || beat.UnmarshalVT(sent[0]) != nil {
		t.Fatalf("%d heartbeats in 10 ticks", len(sent))
	}

	gateway, y := newFakeNode()
	hear := func(shards []uint32, terms []uint64) overload.Signal {
		beat.Seq, beat.Shards, beat.Terms = beat.GetSeq()+1, shards, terms
		data, err := beat.MarshalVTStrict()
		if err != nil {
			t.Fatal(err)
		}
		y.Receive(KindHeartbeat, "2", data)
		return y.LeadersOverload()
	}
	if got := hear(nil, nil); got != (overload.Signal{}) {
		t.Errorf("from a node that leads nothing: %+v", got)
	}
	if got := hear([]uint32{2}, []uint64{5}); got != signal {
		t.Errorf("from a leader: %+v, want %+v", got, signal)
	}
	gateway.run(y, SuspectAfter)
	if got := y.LeadersOverload(); got != (overload.Signal{}) {
		t.Errorf("from a silent leader: %+v", got)
	}
}

// Gateways do not hear each other. A leader tells them how the others are doing, and how many of them drain.
func TestLeaderRelaysWhatADrainNeeds(t *testing.T) {
	leader, x := newFakeNode()
	x.cfg.Relayed = func(uint16) bool { return true }
	x.directory.SetLoad(3, Load{Connections: 5, MaxConnections: 9, HelloTime: time.Millisecond}, leader.now)
	x.directory.SetLoad(4, Load{Connections: 5, Draining: true}, leader.now)
	x.directory.SetLoad(5, Load{Connections: 5, Draining: true}, leader.now)
	x.directory.SetLoad(6, Load{Draining: true}, leader.now)
	x.directory.SetLoad(7, Load{Connections: 5, Draining: true}, leader.now.Add(-SuspectAfter))

	beat := &wirepb.Heartbeat{Incarnation: 7, Seq: 100, Shards: []uint32{2}, Terms: []uint64{5}, HelloTime: 2000, MaxConnections: 8}
	x.relayLoads(beat)
	if g := beat.GetGateways()[len(beat.GetGateways())-1]; g.GetNumber() != 3 || g.GetHelloTime() != 1000 || g.GetMaxConnections() != 9 {
		t.Errorf("the leader relays %v", beat.GetGateways())
	}

	data, err := beat.MarshalVTStrict()
	if err != nil {
		t.Fatal(err)
	}
	_, y := newFakeNode()
	y.Receive(KindHeartbeat, "2", data)
	if got := y.Loads(); got.Drains != 2 || got.ByNode[2].HelloTime != 2*time.Millisecond || got.ByNode[2].MaxConnections != 8 {
		t.Errorf("the gateway knows %+v", got)
	}

	y.directory.SetLoad(2, Load{Draining: true}, y.cfg.Now())
	if got := y.Loads(); !slices.Contains(got.Running, 2) {
		t.Errorf("a node that drains is not among the running ones: %+v", got)
	}
}
