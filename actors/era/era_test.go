package era

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// rowMap is a store in memory.
type rowMap map[string][]byte

func (r rowMap) Put(key, value []byte)    { r[string(key)] = slices.Clone(value) }
func (r rowMap) PutNew(key, value []byte) { r.Put(key, value) }
func (r rowMap) Delete(key []byte)        { delete(r, string(key)) }

func (r rowMap) Get(key []byte) ([]byte, bool, error) {
	value, ok := r[string(key)]
	return value, ok, nil
}

func (r rowMap) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	for _, key := range slices.Sorted(maps.Keys(r)) {
		if strings.HasPrefix(key, string(prefix)) && key >= string(from) && !fn([]byte(key), r[key]) {
			break
		}
	}
	return nil
}

// A step that its destination had taken is not repeated. A waiting copy gets a seq that no
// cursor covers, and a waiting receipt goes into an outbox that begins again.
func TestOutboxAcrossEras(t *testing.T) {
	rows, source, home := rowMap{}, mailbox.Space{Shard: 1}, mailbox.Space{Shard: 2}
	put := func(key []byte, m proto.Message) { rows[string(key)], _ = proto.Marshal(m) }
	put(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1, LastDevice: 2})
	put(home.Key("bob", mailbox.Device, mailbox.U32(2)...), &storepb.DeviceRow{Device: 2})
	put(home.Key("", mailbox.Inbox, mailbox.U32(1)...), &storepb.InboxMark{Shard: 1, Number: 7})
	for _, n := range []uint64{7, 8} {
		put(mailbox.OutboxKey(source, 2, n), &storepb.Step{To: "bob", Body: &storepb.Step_Copy{Copy: &storepb.Message{From: "bob", Device: 1, Peer: "alice", Order: n}}})
	}
	put(mailbox.OutboxKey(source, 2, 9), &storepb.Step{To: "bob", Body: &storepb.Step_Watermark{Watermark: &storepb.Watermark{Peer: "alice"}}})
	cfg := Config{Store: rows, Shards: 2, ShardOf: func(string) uint32 { return 2 }, Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Yield: func() error { return nil }}
	if err := Begin(cfg); err != nil {
		t.Fatal(err)
	}
	var entry storepb.Entry
	era, _ := actor.EraAt(cfg.Now)
	if err := entry.UnmarshalVT(rows[string(home.Key("bob", mailbox.Entry, mailbox.U64(era.Floor()+1)...))]); err != nil || entry.GetMessage().GetOrder() != 8 {
		t.Errorf("the first entry is %v: %v", &entry, err)
	}
	for key, want := range map[string]bool{
		string(mailbox.OutboxKey(home, 2, 1)): true, string(mailbox.OutboxKey(source, 2, 9)): false, string(home.Key("", mailbox.Inbox, mailbox.U32(1)...)): false,
	} {
		if _, ok := rows[key]; ok != want {
			t.Errorf("row %q exists: %v", key, ok)
		}
	}
	for _, cfg.Now = range []time.Time{cfg.Now, time.Unix(0, 0), cfg.Now.AddDate(64, 0, 0)} {
		if err := Begin(cfg); err == nil || !strings.Contains(err.Error(), "clock") {
			t.Errorf("another era at %v: %v", cfg.Now, err)
		}
	}
}

// A backup can have a vault that lists an id, and the id's row from just before it was held.
func TestRestoredVaultHoldsItsMedia(t *testing.T) {
	rows, home := rowMap{}, mailbox.Space{Shard: 1}
	put := func(key []byte, m proto.Message) { rows[string(key)], _ = proto.Marshal(m) }
	id, gone := ident.NewMediaID([]byte("photo")), ident.NewMediaID([]byte("gone"))
	idKey := home.Key(ident.ActorOfMedia(id), 'I', []byte(id)...)
	put(idKey, &storepb.MediaRow{Owner: "alice"})
	put(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1, HasVault: true})
	put(home.Key("bob", 'W', 0), &storepb.VaultPart{Ids: []string{id, gone}, Sizes: []uint64{5, 4}})
	cfg := Config{Store: rows, Shards: 1, ShardOf: func(string) uint32 { return 1 }, Yield: func() error { return nil }}
	for year := range 2 {
		cfg.Now = time.Date(2030+year, 1, 1, 0, 0, 0, 0, time.UTC)
		var row storepb.MediaRow
		if err := errors.Join(Begin(cfg), row.UnmarshalVT(rows[string(idKey)])); err != nil || row.GetVaults() != 1 || row.GetOwner() != "alice" {
			t.Fatalf("the id's row is %v: %v", &row, err)
		}
	}
	for id, want := range map[string]bool{id: true, gone: false} {
		if _, ok := rows[string(home.Key(ident.ActorOfMedia(id), 'V', []byte(id+"bob")...))]; ok != want {
			t.Errorf("the hold exists: %v, want %v", ok, want)
		}
	}
}

// The shards of a backup can disagree about a push token. The users' targets decide.
func TestPushTokensAreBuiltAgain(t *testing.T) {
	rows, home := rowMap{}, mailbox.Space{Shard: 1}
	put := func(key []byte, m proto.Message) { rows[string(key)], _ = proto.Marshal(m) }
	put(home.Key(ident.PushTokenPrefix+"orphan", 'T'), &storepb.PushTokenRow{Claims: []*storepb.PushClaim{{User: "eve"}}})
	for name, claimed := range map[string]uint64{"ann": 1, "bob": 3, "cat": 2} {
		put(home.Key(name, mailbox.Account), &storepb.AccountRow{Created: 1, LastDevice: 1, HasPush: true, PushClaimed: true})
		put(home.Key(name, mailbox.Device, mailbox.U32(1)...), &storepb.DeviceRow{Device: 1})
		put(home.Key(name, 'f', mailbox.U32(1)...), &storepb.PushTarget{Claimed: claimed, Service: &storepb.PushTarget_Fcm{Fcm: &storepb.FcmTarget{Token: "a"}}})
	}
	err := Begin(Config{Store: rows, Shards: 1, ShardOf: func(string) uint32 { return 1 }, Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Yield: func() error { return nil }})
	var holders []string
	for key, value := range rows {
		var token storepb.PushTokenRow
		if _, id, kind, _, _ := mailbox.Split([]byte(key)); kind == 'f' {
			holders = append(holders, id)
		} else if isPushToken(id) && token.UnmarshalVT(value) == nil {
			holders = append(holders, token.GetClaims()[0].GetUser())
		}
	}
	if err != nil || !slices.Equal(holders, []string{"bob", "bob"}) {
		t.Errorf("targets and claims: %v (%v)", holders, err)
	}
}

// The shards of a backup can disagree about a group's key. The newest group that has it decides.
func TestGroupKeysAreBuiltAgain(t *testing.T) {
	rows, home := rowMap{}, mailbox.Space{Shard: 1}
	put := func(key []byte, m proto.Message) { rows[string(key)], _ = proto.Marshal(m) }
	put(home.Key(ident.ActorOfGroupKey("lost"), '1'), &storepb.GroupKeyRow{Group: "g_lost"})
	for id, created := range map[string]uint64{"g_a": 1, "g_b": 3, "g_c": 2} {
		put(home.Key(id, 'G'), &storepb.GroupRow{Created: created, Key: "order"})
	}
	err := Begin(Config{Store: rows, Shards: 1, ShardOf: func(string) uint32 { return 1 }, Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Yield: func() error { return nil }})
	for key, want := range map[string]string{"order": "g_b", "lost": ""} {
		var row storepb.GroupKeyRow
		if err := errors.Join(err, row.UnmarshalVT(rows[string(home.Key(ident.ActorOfGroupKey(key), '1'))])); err != nil || row.GetGroup() != want {
			t.Errorf("%s stands for %v: %v", key, &row, err)
		}
	}
}
