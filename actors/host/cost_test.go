package host

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// cost counts what is written to a shard's Raft log and rows.
type cost struct {
	*rig
	Store
	entries, bytes, mutations, puts, deletes int
}

func (c *cost) Propose(token uint64, data []byte) error {
	var b storepb.Batch
	if err := proto.Unmarshal(data, &b); err != nil {
		return err
	}
	c.entries++
	c.bytes += len(data)
	c.mutations += len(b.GetMutations())
	return c.rig.Propose(token, data)
}

func (c *cost) Put(k, v []byte) {
	c.puts++
	c.Store.Put(k, v)
}

func (c *cost) PutNew(k, v []byte) {
	c.puts++
	c.Store.PutNew(k, v)
}

func (c *cost) Delete(k []byte) {
	c.deletes++
	c.Store.Delete(k)
}

// The cost of a message when each waits for the previous one: Alice sends 100 messages, one every
// 200 ms, Bob acks each, and Alice acks each receipt. docs/internals/adr/0014-message-path.md lists these
// figures; explain any increase there.
func TestCostOfOneMessage(t *testing.T) {
	w := newTalk(t)
	var costs []*cost
	for _, r := range w.each() {
		c := &cost{rig: r, Store: r.store}
		r.Bind(c)
		r.cfg.Store = c
		costs = append(costs, c)
	}
	const messages = 100
	for range messages {
		w.send()
		w.after(50 * time.Millisecond)
		w.ack(w.bob, w.numbers)
		w.after(100 * time.Millisecond)
		w.ack(w.alice, w.numbers)
		w.after(50 * time.Millisecond)
	}
	w.after(2 * time.Second)
	total := cost{}
	for _, c := range costs {
		total.entries += c.entries
		total.bytes += c.bytes
		total.mutations += c.mutations
		total.puts += c.puts
		total.deletes += c.deletes
	}
	for _, x := range []struct {
		what      string
		got, most int
	}{
		{"entries", total.entries, 210}, {"mutations", total.mutations, 335}, {"bytes", total.bytes, 34_500},
		{"rows put", total.puts, 950}, {"rows deleted", total.deletes, 205},
	} {
		t.Logf("%.2f %s a message", float64(x.got)/messages, x.what)
		if x.got > x.most {
			t.Errorf("%d %s for %d messages, at most %d", x.got, x.what, messages, x.most)
		}
	}
}

// In a run of consecutive sends, only the last and those that fill a results row write more than
// their entries. Each is still recognised as a duplicate after a crash.
func TestSendsInARow(t *testing.T) {
	w := newTalk(t)
	send := func(n uint64) {
		w.tell("bob2", &nodepb.Send{
			Origin: w.alice, To: "bob2", Tag: uint32(n), Number: n, Previous: n - 1, Id: append(make([]byte, 15), byte(n)), Kind: 1,
		})
	}
	for n := uint64(2); n <= 6; n++ {
		send(n)
	}
	w.settle()
	if want := "committed append bob2/3, accept bob2/4, append bob2/5, accept bob2/6\n"; !strings.Contains(w.trace.String(), want) {
		t.Errorf("not %s%s", want, w.trace.String())
	}
	w.shards[2].crash(2)
	w.trace.Reset()
	for n := uint64(2); n <= 7; n++ {
		send(n)
	}
	w.settle()
	w.expect(`
		-- shard 2: read confirmed
		10 < sent 2 order 2
		-- shard 2: committed accept bob2/7, out 1#2
		10 < sent 3 order 3
		10 < sent 4 order 4
		10 < sent 5 order 5
		10 < sent 6 order 6
		10 < sent 7 order 7
		step 2>1 #2
	`)
}
