package host

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// After a rollback to a disk snapshot, clients still remember positions (seqs, channel orders, epochs and vault
// versions) that the server has lost. No new position may be mistaken for one that a client has already seen. This must
// hold if the clock has been correct since the snapshot, even if the clock was wrong earlier.
func TestNoPositionIsReusedAfterASnapshot(t *testing.T) {
	for _, seed := range seedtest.Seeds(t, 40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := newRollbacks(t, seed)
			steps := []func(){r.restart, r.changeLeader, r.takeSnapshot, r.putBack, r.putBack, r.replaceBob, r.replaceVault}
			if seed%4 != 0 {
				steps = append(steps, r.misleadClock)
			}
			for range 40 {
				steps[r.random.IntN(len(steps))]()
				r.pass(pick(r.random, time.Second, 10*time.Second, 5*time.Minute, time.Hour))
				r.useCounters()
			}
		})
	}
}

// The nodes of a cluster accept some skew between their clocks, so that skew must not count as a wrong clock.
func TestSkewAmongLeadersSkipsNoSeqs(t *testing.T) {
	r := newRollbacks(t, 1)
	r.pass(time.Hour)
	r.restart()
	r.alice.say("bob", "by the node that is ahead", nil)
	r.bob.waiting()
	before := r.bob.written

	r.pass(-30 * time.Second)
	r.changeLeader()
	r.shards[1].cfg.Skew = func() uint64 { return 60_000 }
	r.alice.say("bob", "by another node", nil)
	if r.bob.waiting(); r.bob.written != before+1 {
		t.Errorf("seq %d follows %d", r.bob.written, before)
	}
}

// After a clock is corrected, the node's start time can be in the future. A mailbox's seq may
// then jump ahead once (see actor.Context.StartFloor), but the following seqs must be consecutive.
func TestCorrectedClockSkipsSeqsOnce(t *testing.T) {
	r := newRollbacks(t, 1)
	r.pass(time.Hour)
	r.restart()
	r.pass(-30 * time.Minute)
	var seqs []uint64
	for range 3 {
		r.pass(time.Second)
		r.alice.say("bob", "hi", nil)
		r.bob.waiting()
		seqs = append(seqs, r.bob.written)
	}
	if seqs[2] != seqs[0]+2 {
		t.Errorf("the seqs are %v", seqs)
	}
}

const news = "g_news"

// rollbacks simulates three nodes that take turns as leader, and records the counter values that clients have seen.
type rollbacks struct {
	*chat
	random    *rand.Rand
	started   [3]uint64
	snapshots []func()
	misled    bool // a clock has been wrong

	alice, bob *phone
	vault      uint64
	inTeam     bool                  // whether Carol is in the team
	given      map[string][]uint64   // every value that each counter has issued, oldest first, even if rolled back
	live       map[string][]position // each counter's values that have not been rolled back
}

// position is a value that a counter has issued. The field earlier is the number of values that the counter issued
// before this value.
type position struct {
	value   uint64
	earlier int
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func newRollbacks(t *testing.T, seed uint64) *rollbacks {
	r := &rollbacks{chat: newChat(t, 1000), random: rand.New(rand.NewPCG(seed, 0)), given: map[string][]uint64{}, live: map[string][]position{}}
	r.restart()
	r.alice, r.bob = r.team("alice")[0], r.register("bob")
	r.register("carol")
	create := &nodepb.GroupRequest{Account: r.accounts["alice"], Body: &nodepb.GroupRequest_Create{Create: &nodepb.CreateGroup{Channel: true}}}
	r.must(r.ask(news, &nodepb.Ask{Asker: "alice", Body: &nodepb.Ask_Group{Group: create}}))
	return r
}

func (r *rollbacks) pass(d time.Duration) { r.now += uint64(d.Milliseconds()) }

// restart restarts all nodes, 100 ms apart.
func (r *rollbacks) restart() {
	for i := range r.started {
		r.pass(100 * time.Millisecond)
		r.started[i] = r.now
	}
	r.changeLeader()
}

func (r *rollbacks) changeLeader() {
	for _, s := range r.each() {
		r.crash(s.cfg.Shard)
		s.cfg.Started, s.cfg.Expiry = pick(r.random, r.started[:]...), func() uint64 { return 0 }
	}
}

// misleadClock runs the cluster with a wrong clock for a while. It discards the earlier snapshots, because a rollback
// to one of them may reuse positions.
func (r *rollbacks) misleadClock() {
	off := pick(r.random, 20*time.Second, 30*time.Minute, 3*time.Hour, 400*24*time.Hour, -30*time.Minute, -400*24*time.Hour)
	r.misled, r.snapshots = true, nil
	r.given, r.live = map[string][]uint64{}, map[string][]position{}

	r.pass(off)
	r.goOn()
	if r.random.IntN(3) == 0 {
		r.replaceBob()
	}
	r.useCounters()

	r.pass(-off)
	r.goOn()
	r.takeSnapshot()
}

// goOn reloads the actors, by either a restart or a leader change.
func (r *rollbacks) goOn() { pick(r.random, r.restart, r.changeLeader)() }

func (r *rollbacks) takeSnapshot() {
	r.rest()
	then := *r
	then.live = maps.Clone(r.live)
	rows := []map[string][]byte{maps.Clone(r.shards[1].store.rows), maps.Clone(r.shards[2].store.rows)}
	account := r.accounts["bob"]
	r.snapshots = append(r.snapshots, func() {
		for i, s := range r.each() {
			s.store.rows = maps.Clone(rows[i])
		}
		r.bob, r.vault, r.inTeam, r.live, r.accounts["bob"] = then.bob, then.vault, then.inTeam, maps.Clone(then.live), account
	})
}

func (r *rollbacks) putBack() {
	if len(r.snapshots) > 0 {
		r.rest()
		pick(r.random, r.snapshots...)()
		r.restart()
	}
}

// replaceBob creates a new account with Bob's user id.
func (r *rollbacks) replaceBob() {
	r.must(r.bob.request(&nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}))
	r.bob, r.vault = r.register("bob"), 0
}

func (r *rollbacks) replaceVault() {
	r.must(r.bob.request(&nodepb.Ask{Body: &nodepb.Ask_DeleteVault{DeleteVault: &nodepb.DeleteVault{}}}))
	r.vault = 0
}

// useCounters advances a random subset of the counters, and checks their new values.
func (r *rollbacks) useCounters() {
	bobs := fmt.Sprint(" of the Bob of ", r.accounts["bob"])
	if r.random.IntN(3) > 0 {
		r.alice.say("bob", "hi", nil)
		r.bob.waiting()
		r.note("seq"+bobs, r.bob.written)
	}
	if r.random.IntN(3) > 0 {
		put := &nodepb.PutVault{Version: r.vault, Row: &storepb.VaultRow{}}
		r.vault = r.must(r.bob.request(&nodepb.Ask{Body: &nodepb.Ask_PutVault{PutVault: put}})).GetVault().GetVersion()
		r.note("vault version"+bobs, r.vault)
	}
	if r.random.IntN(3) > 0 {
		r.note("channel order", r.must(r.ask(news, r.alice.message("post", 0))).GetSent().GetOrder())
	}
	if r.random.IntN(3) > 0 {
		if r.inTeam = !r.inTeam; r.inTeam {
			r.must(r.set("alice", "carol", nil))
		} else {
			r.must(r.remove("alice", "carol"))
		}
		r.note("epoch", r.viewTeam("alice").GetGroup().GetEpoch())
	}
}

// note records a counter's newest value, and checks that each value still in use is above all values issued before it.
// There is one exception. After a wrong clock, a rolled-back value may be above the newest value, because the server
// refuses such a value from a client. The exception ends if the counter reaches the rolled-back value.
func (r *rollbacks) note(counter string, newest uint64) {
	r.t.Helper()
	given := r.given[counter]
	r.live[counter] = append(slices.Clip(r.live[counter]), position{newest, len(given)})
	r.given[counter] = append(given, newest)
	for _, p := range r.live[counter] {
		for _, remembered := range given[:p.earlier] {
			if refused := r.misled && remembered > newest; p.value <= remembered && !refused {
				r.t.Fatalf("%s: a client that remembers %d misses the later %d; the newest is %d", counter, remembered, p.value, newest)
			}
		}
	}
}
