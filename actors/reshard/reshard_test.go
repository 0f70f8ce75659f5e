package reshard

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// memory is a host.Store.
type memory map[string][]byte

func (m memory) Put(key, value []byte)    { m[string(key)] = slices.Clone(value) }
func (m memory) PutNew(key, value []byte) { m.Put(key, value) }
func (m memory) Delete(key []byte)        { delete(m, string(key)) }

func (m memory) Get(key []byte) ([]byte, bool, error) {
	value, ok := m[string(key)]
	return value, ok, nil
}

func (m memory) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	var keys []string
	for key := range m {
		if strings.HasPrefix(key, string(prefix)) && key >= string(from) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		if !fn([]byte(key), m[key]) {
			break
		}
	}
	return nil
}

func (m memory) set(shard uint32, id string, kind mailbox.Kind, suffix []byte, value proto.Message) {
	data, _ := proto.Marshal(value)
	m.Put(space(shard).Key(id, kind, suffix...), data)
}

// copyToThree puts ann and bob into shard 3, and all other actors into shard 1.
func copyToThree(from memory) (memory, error) {
	to := memory{}
	return to, Copy(Config{From: from, To: to, FromShards: 2, ToShards: 3, Yield: func() error { return nil }, ShardOf: func(id string) uint32 {
		if id == "ann" || id == "bob" {
			return 3
		}
		return 1
	}})
}

func expectCopy(t *testing.T, from, want memory) {
	t.Helper()
	got, err := copyToThree(from)
	if err != nil {
		t.Fatal(err)
	}
	for key, value := range want {
		if other, ok := got[key]; !ok || !slices.Equal(other, value) {
			t.Errorf("%q is %q (%v), want %q", key, other, ok, value)
		}
		delete(got, key)
	}
	for key := range got {
		t.Errorf("%q is not wanted", key)
	}
}

// Steps and jobs of two shards end in one queue each, numbered from 1, and jobs keep their ids.
func TestQueuesAreMerged(t *testing.T) {
	from, want := memory{}, memory{}
	number := func(n uint64) []byte { return append([]byte{byte(job.Webhooks)}, mailbox.U64(n)...) }
	counters := &storepb.JobQueueRow{Last: 2, Jobs: 2}
	for i, user := range []string{"ann", "bob"} {
		old, n := uint32(i+1), uint64(i+1)
		step := &storepb.Step{To: user}
		from.set(old, "", mailbox.Outbox, append(mailbox.U32(old), mailbox.U64(1)...), step)
		want.set(3, "", mailbox.Outbox, append(mailbox.U32(3), mailbox.U64(n)...), step)
		j := &storepb.Job{Key: "cat " + user, Created: 5}
		from.set(old, "", mailbox.Job, number(70), j)
		j.Id = job.Job{Ref: job.Ref{Shard: old, Number: 70}, Job: j}.ID()
		want.set(3, "", mailbox.Job, number(n), j)
		counters.Size += uint64(j.SizeVT()) + limits.JobOverhead
	}
	want.set(3, "", mailbox.OutboxNumber, mailbox.U32(3), &storepb.InboxMark{Shard: 3, Number: 2})
	want.set(3, "", mailbox.JobQueue, []byte{byte(job.Webhooks)}, counters)
	expectCopy(t, from, want)
}

func TestReprieveFollowsItsUser(t *testing.T) {
	from, want := memory{}, memory{}
	from.set(1, "", mailbox.Reprieve, []byte("bob"), &storepb.ReprieveRow{Since: 5})
	want.set(3, "", mailbox.Reprieve, []byte("bob"), &storepb.ReprieveRow{Since: 5})
	expectCopy(t, from, want)
}

// A push job has no key, so it follows the user in its body. Each queue has its own numbers.
func TestPushJobsFollowTheirUsers(t *testing.T) {
	from, want := memory{}, memory{}
	sizes := map[job.Ref]uint64{}
	for i, c := range []struct {
		queue    job.Queue
		user     string
		from, to uint32
		number   uint64
	}{{job.Webhooks, "ann", 1, 3, 1}, {job.Push, "ann", 1, 3, 1}, {job.Push, "ann", 1, 3, 2}, {job.Push, "cat", 2, 1, 1}, {job.Push, "bob", 2, 3, 3}} {
		j, queue := &storepb.Job{Key: c.user}, []byte{byte(c.queue)}
		if c.queue == job.Push {
			body, _ := proto.Marshal(&storepb.PushJob{User: c.user, Device: 1, Conversation: "dan", Seq: uint64(i)})
			j = &storepb.Job{Body: body, Destination: "fcm", Created: 5, Expires: 9}
		}
		old, to := job.Ref{Shard: c.from, Queue: c.queue, Number: uint64(70 + i)}, job.Ref{Shard: c.to, Queue: c.queue}
		from.set(c.from, "", mailbox.Job, slices.Concat(queue, mailbox.U64(old.Number)), j)
		from.set(c.from, "", mailbox.JobQueue, queue, &storepb.JobQueueRow{Last: old.Number})
		j.Id = job.Job{Ref: old, Job: j}.ID()
		sizes[to] += uint64(j.SizeVT()) + limits.JobOverhead
		want.set(c.to, "", mailbox.Job, slices.Concat(queue, mailbox.U64(c.number)), j)
		want.set(c.to, "", mailbox.JobQueue, queue, &storepb.JobQueueRow{Last: c.number, Jobs: c.number, Size: sizes[to]})
	}
	expectCopy(t, from, want)
}

// A new branch has the entries that its members need, from whichever old branch had them. It
// records every gap, or trimming it would walk through all orders up to the era's floor.
func TestBranchesAreSplitAndMerged(t *testing.T) {
	const id, floor = "b:g_1", 1 << 50
	from, want := memory{}, memory{}
	member := &storepb.BranchMemberRow{Spans: []*storepb.Range{{First: 1}}}
	for _, m := range []struct {
		user     string
		from, to uint32
		done     uint64
	}{{"ann", 1, 3, 1}, {"cat", 1, 1, 2}, {"bob", 2, 3, 4}} {
		from.set(m.from, id, 'M', []byte(m.user), member)
		want.set(m.to, id, 'M', []byte(m.user), member)
		from.set(m.from, m.user, mailbox.Watermark, mailbox.Peer("g_1"), &storepb.Watermark{Done: m.done})
		want.set(m.to, m.user, mailbox.Watermark, mailbox.Peer("g_1"), &storepb.Watermark{Done: m.done})
	}
	branch := func(rows memory, shard uint32, time uint64, orders ...uint64) {
		rows.set(shard, id, mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: floor, LastTime: time})
		for _, order := range orders {
			rows.set(shard, id, mailbox.Entry, mailbox.U64(order), &storepb.Entry{Seq: order})
		}
	}
	branch(from, 1, 10, 1, 2)
	branch(from, 2, 20, 5)
	branch(want, 1, 10)
	branch(want, 3, 20, 2, 5)
	for shard, gaps := range map[uint32][]*storepb.Range{1: {{First: 1, Last: floor}}, 3: {{First: 1, Last: 1}, {First: 3, Last: 4}, {First: 6, Last: floor}}} {
		want.set(shard, id, mailbox.Head, nil, &storepb.HeadRow{Head: gaps[0].GetLast() + 1})
		for _, gap := range gaps {
			want.set(shard, id, 'S', mailbox.U64(gap.GetFirst()), gap)
		}
	}
	from.Put(space(2).Key("", mailbox.Resume, []byte(id)...), nil)
	want.Put(space(3).Key("", mailbox.Resume, []byte(id)...), nil)
	expectCopy(t, from, want)
}

// A new branch finds out when its messages disappear, since the old ones' records of that are not copied.
func TestBranchStillDeletesDisappearedMessages(t *testing.T) {
	const id = "b:g_1"
	from := memory{}
	from.set(1, id, 'M', []byte("ann"), &storepb.BranchMemberRow{Spans: []*storepb.Range{{First: 1}}})
	from.set(1, id, mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 1})
	from.set(1, id, mailbox.Entry, mailbox.U64(1), &storepb.Entry{Seq: 1, Expires: 9, Disappears: 5})
	to, err := copyToThree(from)
	var row storepb.LogExpiryRow
	if err = errors.Join(err, row.UnmarshalVT(to[string(space(3).Key(id, 'X'))])); err != nil || len(row.GetSpans()) != 1 || row.GetSpans()[0].GetDue() != 5+uint64(grouplog.TrimMargin.Milliseconds()) {
		t.Errorf("the branch has %v: %v", &row, err)
	}
}

// A kind of row that a later feature adds must not vanish, nor land in the wrong shard.
func TestUnknownRowsAreRefused(t *testing.T) {
	for _, id := range []string{"", "b:g_1"} {
		from := memory{}
		from.Put(space(2).Key(id, '?'), nil)
		if _, err := copyToThree(from); err == nil || !strings.Contains(err.Error(), "unknown kind") {
			t.Errorf("a row of %q: %v", id, err)
		}
	}
}
