package era

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A backup can have a group from before a report, and the branch from after its confirmation.
// The last receipt then needs the branch to report again.
func TestRestoredBranchReportsWhatItsGroupLacks(t *testing.T) {
	for known, want := range map[uint64]bool{1: true, 2: false} {
		rows, home := rowMap{}, mailbox.Space{Shard: 1}
		put := func(key []byte, m proto.Message) { rows[string(key)], _ = proto.Marshal(m) }
		put(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1})
		put(home.Key("bob", mailbox.Watermark, mailbox.Peer("g_1")...), &storepb.Watermark{Peer: "g_1", Delivered: 2})
		put(home.Key("g_1", 'G'), &storepb.GroupRow{Epoch: 1})
		put(home.Key("g_1", 'M', []byte("bob")...), &storepb.GroupMemberRow{Member: &storepb.GroupMember{User: "bob", Account: 1, Shard: 1}, Joined: 1})
		put(home.Key("g_1", 'R'), &storepb.GroupProgress{Members: []*storepb.Watermark{{Peer: "bob", Delivered: known}}})
		err := Begin(Config{Store: rows, Shards: 1, ShardOf: func(string) uint32 { return 1 }, Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Yield: func() error { return nil }})
		if _, got := rows[string(home.Key("", mailbox.Resume, []byte("b:g_1")...))]; err != nil || got != want {
			t.Errorf("the group knows of order %d: resumed is %v, and the error %v", known, got, err)
		}
	}
}
