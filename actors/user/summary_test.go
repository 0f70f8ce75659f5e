package user

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// twin is Bob's actor alone, over rows that lag behind it until commit.
type twin struct {
	*world
	plain     bool // it never summarizes
	mutations []*storepb.Mutation
}

func (w *twin) take(in actor.Input) (effects []string) {
	s, rows := w.state("bob"), w.appliedRowsOf("bob")
	s.summary.closed = s.summary.closed || w.plain
	w.counter++
	out := s.Step(actor.Context{Now: w.now, Expiry: w.now, Session: w.counter, Level: feature.Newest, OutboxFull: w.outboxFull, Rows: rows}, in)
	if s.Check(); out.Err != nil {
		w.fail("step: %v", out.Err)
	}
	for _, m := range out.Mutations {
		w.mutations = append(w.mutations, proto.CloneOf(m))
	}
	for _, e := range out.Effects {
		read, _ := e.(actor.ReadRows)
		switch q := read.Query.(type) {
		case pageQuery:
			effects = append(effects, fmt.Sprint(q.After, q.Acked, q.UpTo, q.End, q.Skipped))
		case badgeQuery:
			effects = append(effects, "badge")
		default:
			effects = append(effects, fmt.Sprint(e))
		}
	}
	return append(effects, fmt.Sprint(s.Deadline(), s.ClockDeadline(), s.index.usage, s.index.lastSeq, describeDevices(s)))
}

// hibernate returns the rows, without the two that depend on the summary.
func (w *twin) hibernate() map[string][]byte {
	for _, m := range w.mutations {
		w.expand(m, mapWriter{w.rows, w.ever, w.fail})
	}
	w.mutations = nil
	w.reload("bob", w.state("bob").Attachments())
	rows := maps.Clone(w.rows)
	delete(rows, string(space.Key("bob", mailbox.Summary)))
	delete(rows, string(space.Key("bob", mailbox.Mailbox)))
	return rows
}

// A user whose old entries are summarized does exactly what one does that always reads them all.
func TestSummaryChangesNothing(t *testing.T) {
	seeds, skipped := uint64(40), uint64(0)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 7))
		var twins [2]*twin
		for i := range twins {
			h := &home{world: newWorld(t.Fatalf), t: t}
			h.unchecked, h.kind.settings.MailboxBytes = true, 8000<<(seed%4)
			h.run("register bob", "link bob phone")
			h.step("bob", relayed(&storepb.Step{Body: &storepb.Step_MembershipChange{MembershipChange: &storepb.MembershipChange{Group: "g_1", Account: h.now}}}))
			h.done()
			twins[i] = &twin{world: h.world, plain: i == 1}
		}
		a, b := twins[0], twins[1]
		inputs := randomInputs{random: random, w: b.world}
		for step := range 400 {
			if step == 0 || random.IntN(5) == 0 {
				if !maps.EqualFunc(a.hibernate(), b.hibernate(), bytes.Equal) {
					t.Fatalf("seed %d, step %d: the rows differ", seed, step)
				}
			}
			b.now, b.outboxFull = b.now+random.Uint64N(3000), random.IntN(30) == 0
			a.now, a.outboxFull = b.now, b.outboxFull
			in := inputs.next()
			if got, want := a.take(in), b.take(in); !slices.Equal(got, want) {
				t.Fatalf("seed %d, step %d, %T %v:\n got %v\nwant %v", seed, step, in, in, got, want)
			}
			if a.state("bob").summary.unread != nil {
				skipped++
			}
		}
	}
	if skipped < 50*seeds {
		t.Errorf("only %d steps ran without the summarized entries", skipped)
	}
}

func relayed(step *storepb.Step) actor.Input { return actor.Relayed{Step: step} }

// randomInputs makes inputs for Bob, most of which add an entry.
type randomInputs struct {
	random       *rand.Rand
	w            *world
	count, posts uint64
}

func (r *randomInputs) next() actor.Input {
	r.count++
	s, pick := r.w.state("bob"), r.random.IntN
	peer, ttl := []string{"ann", "cat", "dan", "bob"}[pick(4)], uint64(defaultTTL)
	if pick(20) == 0 {
		ttl = 60_000
	}
	switch n := pick(100); {
	case s.ClockDeadline() > 1 && s.ClockDeadline() <= r.w.now:
		return actor.Tick{Expiry: 1, Lag: r.w.now - 1} // as after a gap in time
	case s.Deadline() > 1 && s.Deadline() <= r.w.now:
		return actor.Tick{Expiry: r.w.now}
	case n < 35:
		return &nodepb.Send{Origin: &nodepb.Origin{User: peer, Device: 1}, Id: timedID(r.count), Ttl: ttl, Payload: make([]byte, 1500*(pick(30)/29))}
	case n < 50 && s.inbox.listening():
		r.posts++
		body := &storepb.Entry_Message{Message: &storepb.Message{From: peer, Device: 1, Peer: "g_1", Order: r.posts}}
		return group.Push{Group: "g_1", Entries: []*storepb.Entry{{Seq: r.posts, Expires: r.w.now + ttl, Body: body}}}
	case n < 60:
		return relayed(&storepb.Step{Body: &storepb.Step_Watermark{Watermark: &storepb.Watermark{Peer: peer, Delivered: r.count}}})
	case n < 65:
		return relayed(&storepb.Step{Expires: r.w.now + ttl, Body: &storepb.Step_Copy{Copy: &storepb.Message{From: "bob", Device: 1, Peer: "ann"}}})
	}
	return r.ofDevice(s, peer)
}

func (r *randomInputs) ofDevice(s *State, peer string) actor.Input {
	pick, last := r.random.IntN, s.index.lastSeq
	d := s.devices.list[len(s.devices.list)-1] // the others are mostly away
	if pick(10) == 0 {
		d = s.devices.list[0]
	}
	session := d.att
	if d.next.Conn != 0 {
		session = d.next
	}
	o := &nodepb.Origin{User: "bob", Device: d.number(), Conn: session.Conn, Session: session.Session}
	ask := &nodepb.Ask{User: "bob", Asker: "bob", Device: d.number()}
	switch n := pick(60); {
	case n < 3 && !d.online():
		o.Conn = r.count
		return &nodepb.Attach{Origin: o}
	case n < 5 && d.online():
		return &nodepb.Detach{Origin: o}
	case n < 12 && d.online():
		return &nodepb.Pull{Origin: o, MaxEntries: 20, MaxBytes: 1 << 20}
	case n < 35 && d.online():
		return &nodepb.Ack{Origin: o, Seq: last - min(last, uint64(pick(3)))}
	case n < 40 && d.online():
		return &nodepb.Read{Origin: o, Peer: []string{peer, "g_1"}[pick(2)], Order: r.random.Uint64N(r.count/8 + 1)}
	case n == 40:
		ask.Body = &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: s.account.GetPassword()}}
	case n == 41 && len(s.devices.list) > 1:
		ask.Body = &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: s.devices.list[pick(2)].number()}}
	case n == 42:
		ask.Body = &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "cat", Blocked: pick(2) == 0}}
	case n == 43 || n == 44:
		ask.Body = &nodepb.Ask_SetPushTarget{SetPushTarget: &nodepb.SetPushTarget{Target: &storepb.PushTarget{Destination: "d"}}}
	case n == 45:
		ask.Body = &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: r.random.Uint64N(last + 1)}}
	default:
		job := &storepb.PushJob{Device: d.number(), Conversation: peer, Seq: last - min(last, uint64(pick(3))), Expires: r.w.now + 1}
		ask.Body = &nodepb.Ask_GetPush{GetPush: &nodepb.GetPush{Job: job}}
	}
	return ask
}
