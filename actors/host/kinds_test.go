package host

import (
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// counter is a second kind of actor, written against package actor alone. It
// counts the steps that other actors relay to it, and answers a send with the
// count. From the newest feature level on it counts double.
type counter struct {
	id    string
	count uint64
}

const countRow mailbox.Kind = 'C'

func counterKind() actor.Kind {
	return actor.Kind{Name: "counter", Prefix: "c_", Load: func(id string, rows actor.Rows, _ []actor.Attachment) (actor.Core, error) {
		c := &counter{id: id}
		return c, rows.Scan(byte(countRow), nil, nil, func(_, value []byte) error {
			c.count = binary.BigEndian.Uint64(value)
			return nil
		})
	}}
}

func (c *counter) Prepare(actor.Input, actor.Rows) error { return nil }
func (c *counter) Deadline() uint64                      { return 0 }
func (c *counter) Idle() bool                            { return true }
func (c *counter) Empty() bool                           { return c.count == 0 }
func (c *counter) Attachments() []actor.Attachment       { return nil }

func (c *counter) Step(ctx actor.Context, in actor.Input) (out actor.Output) {
	switch m := in.(type) {
	case actor.Relayed:
		c.count++
		if ctx.Level == feature.Newest {
			c.count++
		}
		row := &storepb.Row{Key: []byte{byte(countRow)}, Value: mailbox.U64(c.count)}
		out.Mutations = append(out.Mutations, &storepb.Mutation{User: c.id, Op: &storepb.Mutation_Row{Row: row}})
	case *nodepb.Send:
		out.Effects = append(out.Effects, actor.ToConn{Conn: m.GetOrigin().GetConn(), Msg: &nodepb.Sent{Tag: m.GetTag(), Order: c.count}})
	}
	return out
}

// A second kind gets everything that users get from the host: steps from other
// shards exactly once, the feature level, hibernation and recovery.
func TestSecondKind(t *testing.T) {
	w := newWorld(t)
	w.level = feature.Newest - 1
	w.lead(1)
	expectCount := func(want int) {
		t.Helper()
		w.trace.Reset()
		w.tell("c_2", sendTo(9, 1, ""))
		w.settle()
		w.expect(fmt.Sprintf("-- shard 2: read confirmed\n9 < sent 1 order %d", want))
	}
	w.tell("alice", sendTo(7, 1, "copy c_2 x"))
	w.after(time.Second)
	expectCount(1)

	w.after(2 * time.Minute)
	if n := w.shards[2].actors.active(); n != 0 {
		t.Fatalf("%d actors have not hibernated", n)
	}
	w.level = feature.Newest
	w.tell("alice", sendTo(7, 2, "copy c_2 x"))
	w.shards[1].commit()
	w.shards[1].crash(2) // the step is sent twice
	w.after(time.Second)
	w.shards[2].crash(2)
	for w.shards[2].Sweep(100) {
	}
	expectCount(3)
}

// An id must not be given to another kind's core, and must leave nothing in memory.
func TestUnknownKindIsRefused(t *testing.T) {
	w := newWorld(t)
	s := w.shards[1]
	s.cfg.Kinds = actor.Kinds{counterKind()}
	w.lead(1)
	if err := s.Tell("alice", sendTo(7, 1, "x")); !errors.Is(err, ErrUnknownKind) {
		t.Errorf("got %v", err)
	}
	s.is("0 live, 0 rows, 0 attachments, 0 timers")
}

// Confirming a step from a newer version would make its source delete it unapplied.
func TestUnknownStepStaysUnconfirmed(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	encoded, err := (&storepb.Step{To: "bob2"}).MarshalVTStrict()
	if err != nil {
		t.Fatal(err)
	}
	newer := &storepb.Step{}
	if err := newer.UnmarshalVT(append(encoded, 0xfa, 0x7f, 0)); err != nil { // field 2047, empty
		t.Fatal(err)
	}
	s := w.shards[2]
	for range 2 * restartsAllowed {
		if err := s.TakeStep(1, 1, newer); !errors.Is(err, ErrUnknownStep) {
			t.Fatalf("got %v", err)
		}
		s.TakePosted(1, newer)
		w.after(time.Second)
	}
	w.expect("")

	// A leader that understands the step takes it under the same number.
	if err := s.TakeStep(1, 1, &storepb.Step{To: "bob2", Body: &storepb.Step_Copy{Copy: &storepb.Message{}}}); err != nil {
		t.Fatal(err)
	}
	w.after(time.Second)
	w.expect(`
		-- shard 2: committed append bob2/1, in 1#1
		confirm 1>2 #1
	`)
}
