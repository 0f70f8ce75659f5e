package era

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Bob's shard was captured last, and has entries that the group lacks. The other members get
// its messages too, but none after an event, which may have removed them.
func TestBranchesShareLaterMessages(t *testing.T) {
	const id = "g_1"
	rows, branch, shards := rowMap{}, group.BranchID(id), map[string]uint32{"ann": 1, "bob": 2, "cat": 3}
	put := func(shard uint32, actor string, kind mailbox.Kind, suffix []byte, m proto.Message) {
		rows[string(mailbox.Space{Shard: shard}.Key(actor, kind, suffix...))], _ = proto.Marshal(m)
	}
	put(1, id, 'G', nil, &storepb.GroupRow{})
	for user, n := range shards {
		put(1, id, 'M', []byte(user), &storepb.GroupMemberRow{Member: &storepb.GroupMember{User: user, Shard: n}})
		put(n, branch, 'M', []byte(user), &storepb.BranchMemberRow{Spans: []*storepb.Range{{First: 1}}})
	}
	put(2, branch, mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 4})
	for order := uint64(1); order <= 4; order++ {
		e := &storepb.Entry{Seq: order, Expires: 1 << 60, Body: &storepb.Entry_Message{Message: &storepb.Message{From: "bob", Order: order}}}
		if order == 3 {
			e.Body = &storepb.Entry_GroupEvent{}
		}
		put(2, branch, mailbox.Entry, mailbox.U64(order), e)
	}
	err := Begin(Config{Store: rows, Shards: 3, ShardOf: func(id string) uint32 { return max(1, shards[id]) }, Now: restoredAt, Yield: func() error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	for user, want := range map[string][]uint64{"ann": {1, 2}, "bob": {1, 2, 3, 4}, "cat": {1, 2}} {
		own := host.StoredRows(rows, mailbox.Space{Shard: shards[user]}).Local(branch)
		backlog, err := group.ReadBacklog(own, user, 0, 0, &group.Budget{Entries: 10, Bytes: 1000})
		var got []uint64
		for _, e := range backlog.Entries {
			got = append(got, e.GetSeq())
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s gets %v, want %v: %v", user, got, want, err)
		}
	}
}

// A branch that was captured long before its group must not deliver what is left of a disappeared message.
func TestBranchTakesNoEmptiedEntry(t *testing.T) {
	const id = "g_1"
	rows, space := rowMap{}, mailbox.Space{Shard: 1}
	put := func(actor string, kind mailbox.Kind, suffix []byte, m proto.Message) {
		rows[string(space.Key(actor, kind, suffix...))], _ = proto.Marshal(m)
	}
	put(id, 'G', nil, &storepb.GroupRow{})
	put(id, 'M', []byte("ann"), &storepb.GroupMemberRow{Member: &storepb.GroupMember{User: "ann", Shard: 1}})
	put(id, mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 3})
	put(group.BranchID(id), 'M', []byte("ann"), &storepb.BranchMemberRow{Spans: []*storepb.Range{{First: 1}}})
	for order := uint64(1); order <= 3; order++ {
		put(id, mailbox.Entry, mailbox.U64(order), &storepb.Entry{
			Seq: order, Expires: 1 << 60, Emptied: order == 2, Body: &storepb.Entry_Message{Message: &storepb.Message{From: "bob", Order: order}},
		})
	}
	if err := Begin(Config{Store: rows, Shards: 1, ShardOf: func(string) uint32 { return 1 }, Now: restoredAt, Yield: func() error { return nil }}); err != nil {
		t.Fatal(err)
	}
	backlog, err := group.ReadBacklog(host.StoredRows(rows, space).Local(group.BranchID(id)), "ann", 0, 0, &group.Budget{Entries: 10, Bytes: 1000})
	if got := backlog.Entries; err != nil || len(got) != 2 || got[0].GetSeq() != 1 || got[1].GetSeq() != 3 {
		t.Errorf("ann gets %v: %v", got, err)
	}
}
