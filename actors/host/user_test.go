package host

import (
	"runtime"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The real core on this host: Alice, who lives in shard 1, writes to Bob in
// shard 2 from one of her two devices; her other device gets a copy, Bob acks,
// the receipt comes back. Both shards crash on the way.
func TestRealUsers(t *testing.T) {
	w := newWorld(t)
	w.load = user.Kind(user.DefaultSettings()).Load
	w.lead(1)
	ask := func(id string, body func(*nodepb.Ask)) {
		a := &nodepb.Ask{User: id, Request: 99}
		body(a)
		w.tell(id, a)
		w.settle()
	}
	for _, id := range []string{"alice", "bob2"} {
		ask(id, func(a *nodepb.Ask) {
			a.Body = &nodepb.Ask_Register{Register: &nodepb.Register{Name: id, Password: "x"}}
		})
		ask(id, func(a *nodepb.Ask) { a.Body = &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: "x"}} })
	}
	ask("alice", func(a *nodepb.Ask) { a.Body = &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: "x"}} })
	from := func(id string, conn uint64, device uint32, session uint64) *nodepb.Origin {
		return &nodepb.Origin{User: id, Conn: conn, Device: device, Session: session}
	}
	sessions := map[uint64]uint64{}
	attach := func(id string, conn uint64, device uint32, session uint64) {
		sessions[conn] = session
		w.tell(id, &nodepb.Attach{Origin: from(id, conn, device, 0)})
		w.settle()
		w.tell(id, &nodepb.Pull{Origin: from(id, conn, device, session), MaxEntries: 100, MaxBytes: 1 << 20})
		w.settle()
	}
	attach("alice", 11, 1, 1<<32|1)
	attach("alice", 12, 2, 1<<32|2)
	attach("bob2", 20, 1, 1<<32|1)
	w.after(2 * time.Minute) // all hibernate, attached
	if s := w.shards[1]; len(s.actors.slots)-1 != len(s.actors.vacant) || s.actors.records.Attachments != 2 {
		t.Errorf("shard 1 has %s, want 2 attachments and no live actor", s.counts())
	}
	w.trace.Reset()
	w.tell("bob2", &nodepb.Send{
		Origin: from("alice", 11, 1, sessions[11]), To: "bob2", Tag: 5, Number: 1, Id: make([]byte, 16), Kind: 1,
		Payload: []byte("hello"), Others: []uint32{2}, Copy: true,
	})
	w.settle()
	w.expect(`
		-- shard 2: committed *storepb.Mutation_Row, accept bob2/1, out 1#1
		11 < sent 5 order 1
		20 < push 1 after 0 "hello"
		step 2>1 #1
		-- shard 1: committed *storepb.Mutation_Row, append alice/2, in 2#1
		12 < push 2 after 0 "hello"
		confirm 2>1 #1
	`)
	w.shards[1].crash(2)
	w.shards[2].crash(2)
	attach("bob2", 21, 1, 2<<32|1)
	w.trace.Reset()
	w.tell("bob2", &nodepb.Ack{Origin: from("bob2", 21, 1, 2<<32|1), Seq: 1})
	w.after(2 * time.Second)
	w.expect(`
		-- shard 2: committed delete bob2/[1], out 1#2, trim 1#1-1
		step 2>1 #2
		-- shard 1: committed *storepb.Mutation_Row, append alice/3, in 2#2
		confirm 2>1 #2
		-- shard 2: committed trim 1#2-2
	`)
}

// Deleted entries are tombstones in Badger until it compacts. Skipping 10,000 of them took the loop
// 7 ms each time their user was activated. So nothing below the head is read, neither on activation
// nor for a device whose cursor is before expired entries.
func TestReadingBeginsAtTheHead(t *testing.T) {
	w := newWorld(t)
	s := w.shards[1].Shard
	put := func(kind mailbox.Kind, suffix []byte, row proto.Message) {
		value, err := proto.Marshal(row)
		if err != nil {
			t.Fatal(err)
		}
		s.cfg.Store.Put(s.cfg.Space.Key("alice", kind, suffix...), value)
	}
	put(mailbox.Account, nil, &storepb.AccountRow{})
	put(mailbox.Device, mailbox.U32(1), &storepb.DeviceRow{Device: 1})
	put(mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 300})
	put(mailbox.Head, nil, &storepb.HeadRow{Head: 299})
	for seq := uint64(1); seq <= 300; seq++ {
		put(mailbox.Entry, mailbox.U64(seq), &storepb.Entry{Seq: seq})
	}
	gets := 0
	rows := s.rowsIn(gate{s.cfg.Store, func(key []byte, _ bool) bool {
		if _, _, kind, _, _ := mailbox.Split(key); kind == mailbox.Entry {
			gets++
		}
		return true
	}}, "alice")
	state, err := user.Kind(user.DefaultSettings()).Load("alice", rows, nil)
	if err != nil || gets != 2 {
		t.Fatalf("%d entries were read, want the last two: %v", gets, err)
	}
	w.load = func(string, actor.Rows, []actor.Attachment) (actor.Core, error) { return state, nil }
	w.lead(1)
	w.tell("alice", &nodepb.Attach{Origin: &nodepb.Origin{User: "alice", Conn: 11, Device: 1}})
	w.settle()
	w.trace.Reset()
	w.tell("alice", &nodepb.Pull{Origin: &nodepb.Origin{User: "alice", Conn: 11, Device: 1, Session: 1<<32 | 1}, MaxEntries: 1000, MaxBytes: 1 << 20})
	w.tell("alice", &nodepb.Ask{User: "alice", Asker: "alice", Device: 1, Request: 99, Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 1000}}})
	w.settle()
	w.expect(`
		-- shard 1: read confirmed
		11 < page after 0 up to 300: [299 300]
		-- shard 1: read confirmed
		0 < answer 99: page after 0 up to 300: [299 300]
	`)
}

// The bytes that a live actor costs in the host and in protoactor, without its core.
func TestLiveBudget(t *testing.T) {
	const actors = 2000
	s, q := quietShard(t)
	before := heap()
	for i := range actors {
		if err := s.Tell(string(rune('a'+i%26))+time.Duration(i).String(), &nodepb.Ask{}); err != nil {
			t.Fatal(err)
		}
		s.Flush()
		q.commit(s)
	}
	per := (heap() - before) / actors
	t.Logf("%d bytes per live actor", per)
	if per > 2500 {
		t.Errorf("%d bytes per live actor, at most 2500", per)
	}
	runtime.KeepAlive(s)
}

func heap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
