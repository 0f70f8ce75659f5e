package era

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

var home = mailbox.Space{Shard: 1}

func inHome(string) uint32 { return 1 }

func (r rowMap) set(key []byte, m proto.Message) { r[string(key)], _ = proto.Marshal(m) }

func (r rowMap) restore(t *testing.T, years int) (skipped []string) {
	t.Helper()
	note := func(f Faulty) { skipped = append(skipped, f.Actor) }
	if err := Begin(Config{Store: r, Shards: 1, ShardOf: inHome, Now: restoredAt.AddDate(years, 0, 0), Skipped: note, Yield: func() error { return nil }}); err != nil {
		t.Fatal(err)
	}
	return skipped
}

// Bob's rows make no sense. Each restore keeps them and his steps, and the first one after the repair delivers those.
func TestFaultyUserKeepsRowsAndSteps(t *testing.T) {
	rows, device := rowMap{}, home.Key("bob", mailbox.Device, mailbox.U32(2)...)
	rows.set(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1, LastDevice: 2})
	rows.set(device, &storepb.DeviceRow{Device: 2, Start: 99})
	before := maps.Clone(rows)

	for year := range 2 {
		message := &storepb.Message{From: "bob", Device: 1, Peer: "ann", Order: uint64(year + 1)}
		rows.set(mailbox.OutboxKey(home, 1, 1), &storepb.Step{To: "bob", Body: &storepb.Step_Copy{Copy: message}})
		skipped := rows.restore(t, year)
		owing, _ := host.ReadOwing(host.StoredRows(rows, home))
		if !slices.Equal(skipped, []string{"bob"}) || len(owing) != 1 || !owing[0].Row.GetOwesEra() || owing[0].Row.GetNext() != uint64(year+1) {
			t.Fatalf("skipped %v, owing %v", skipped, owing)
		}
	}
	for key, value := range rows {
		if strings.HasPrefix(key, string(home.User("bob"))) && !bytes.Equal(value, before[key]) {
			t.Errorf("row %q has changed", key)
		}
	}

	rows.set(device, &storepb.DeviceRow{Device: 2})
	rows.restore(t, 2)
	era, _ := actor.EraAt(restoredAt.AddDate(2, 0, 0))
	for order := uint64(1); order <= 2; order++ {
		var e storepb.Entry
		if err := e.UnmarshalVT(rows[string(home.Key("bob", mailbox.Entry, mailbox.U64(era.Floor()+order)...))]); err != nil || e.GetMessage().GetOrder() != order {
			t.Errorf("entry %d is %v", order, &e)
		}
	}
	if owing, _ := host.ReadOwing(host.StoredRows(rows, home)); len(owing) != 0 {
		t.Errorf("still owing: %v", owing)
	}
}

// A restore builds the holds of files again, and must not forget a copy that stays parked.
func TestParkedCopyHoldsItsFileAfterARestore(t *testing.T) {
	rows, id := rowMap{}, ident.NewMediaID([]byte("photo"))
	idKey := home.Key(ident.ActorOfMedia(id), 'I', []byte(id)...)
	rows.set(idKey, &storepb.MediaRow{Owner: "bob"})
	rows[string(home.Key("bob", mailbox.Account))] = []byte{0xff}
	message := &storepb.Message{From: "bob", Peer: "ann", Time: 1 << 16, Media: []string{id}}
	rows.set(home.Key("", mailbox.Parked, mailbox.ParkedSuffix("bob", 0)...), &storepb.Step{To: "bob", Body: &storepb.Step_Copy{Copy: message}})

	rows.restore(t, 0)
	var row storepb.MediaRow
	if err := row.UnmarshalVT(rows[string(idKey)]); err != nil || row.GetNextMessage()-row.GetFirstMessage() != 1 {
		t.Errorf("the id's row is %v: %v", &row, err)
	}
}

// A message that a restore takes out of parking can wait for long, so its file must not expire at the next start.
func TestRestoreRenewsTheFilesOfParkedSteps(t *testing.T) {
	id := ident.NewMediaID([]byte("photo"))
	file := ident.ActorOfMedia(id)
	holding := func(hold *storepb.MessageHold) *storepb.Step {
		return &storepb.Step{To: file, Body: &storepb.Step_Media{Media: &storepb.MediaStep{Id: id, Body: &storepb.MediaStep_Hold{Hold: hold}}}}
	}
	message := &storepb.Message{From: "bob", Device: 1, Peer: "ann", Order: 1, Time: 1 << 16, Media: []string{id}}
	for name, c := range map[string]struct {
		step  *storepb.Step
		lasts time.Duration
	}{
		"a copy for another device": {&storepb.Step{To: "bob", Expires: 2, Body: &storepb.Step_Copy{Copy: message}}, limits.TimeToLive},
		"a renewal":                 {holding(&storepb.MessageHold{Holder: "bob", Sent: 1}), limits.TimeToLive},
		"the hold of a history":     {holding(&storepb.MessageHold{Holder: "bob", Sent: 1, Conversation: "ann", Position: 1}), 0},
	} {
		rows, idKey := rowMap{}, home.Key(file, 'I', []byte(id)...)
		rows.set(idKey, &storepb.MediaRow{Owner: "bob", Expires: 2})
		rows.set(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1, LastDevice: 2})
		for _, device := range []uint32{1, 2} {
			rows.set(home.Key("bob", mailbox.Device, mailbox.U32(device)...), &storepb.DeviceRow{Device: device})
		}
		rows.set(home.Key("", mailbox.Reprieve, []byte("bob")...), &storepb.ReprieveRow{Since: 1})
		rows.set(home.Key("", mailbox.Parked, mailbox.ParkedSuffix(c.step.GetTo(), 0)...), c.step)

		skipped := rows.restore(t, 0)
		var row storepb.MediaRow
		err := row.UnmarshalVT(rows[string(idKey)])
		if lasts := time.UnixMilli(int64(row.GetExpires())).Sub(restoredAt); err != nil || skipped != nil || lasts != c.lasts {
			t.Errorf("after %s, the id lasts %v; skipped: %v; %v", name, lasts, skipped, err)
		}
	}
}

// A backup from during or after a quarantine keeps the messages that are overdue. The rows are those of level 13, and must never change.
func TestReprieveOutlastsARestore(t *testing.T) {
	for row, kept := range map[string]bool{
		"\x08\x01":                         true,  // open
		"\x10\x80\x80\x80\x80\x80\x80\x01": true,  // ends in 2109
		"\x10\x02":                         false, // has ended
	} {
		rows := rowMap{string(home.Key("", 'R', []byte("bob")...)): []byte(row)}
		message := &storepb.Entry_Message{Message: &storepb.Message{From: "bob", Device: 2, Peer: "ann", Order: 1}}
		rows.set(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1, LastDevice: 1})
		rows.set(home.Key("bob", mailbox.Device, mailbox.U32(1)...), &storepb.DeviceRow{Device: 1})
		rows.set(home.Key("bob", mailbox.Mailbox), &storepb.MailboxRow{LastSeq: 1})
		rows.set(home.Key("bob", mailbox.Entry, mailbox.U64(1)...), &storepb.Entry{Seq: 1, Expires: 2, Body: message})

		skipped := rows.restore(t, 0)
		era, _ := actor.EraAt(restoredAt)
		var e storepb.Entry
		err := e.UnmarshalVT(rows[string(home.Key("bob", mailbox.Entry, mailbox.U64(era.Floor()+1)...))])
		if err != nil || skipped != nil || (e.GetMessage() != nil) != kept {
			t.Errorf("with the reprieve %q, the entry is %v; skipped: %v", row, &e, skipped)
		}
	}
}

// No row of any kind of actor stops a restore, or gets another actor skipped. A skipped branch keeps its cursor.
func TestNoRowStopsARestore(t *testing.T) {
	const id = "g_1"
	good, file := rowMap{}, ident.ActorOfMedia(ident.NewMediaID([]byte("photo")))
	good.set(home.Key("ann", mailbox.Account), &storepb.AccountRow{Created: 1})
	good.set(home.Key(id, 'G'), &storepb.GroupRow{})
	good.set(home.Key(id, 'F'), &storepb.FanoutRow{Cursors: []*storepb.FanoutCursor{{Shard: 1}}})
	good.set(home.Key(id, 'M', []byte("ann")...), &storepb.GroupMemberRow{Member: &storepb.GroupMember{User: "ann", Account: 1, Shard: 1}})
	good.set(home.Key(group.BranchID(id), 'M', []byte("ann")...), &storepb.BranchMemberRow{Account: 1, Spans: []*storepb.Range{{First: 1}}})
	good.set(home.Key("ann", mailbox.Watermark, mailbox.Peer(id)...), &storepb.Watermark{})
	good.set(home.Key(file, 'F'), &storepb.MediaFile{})
	good.set(home.Key(ident.TakedownJournal, '7', mailbox.U64(1)...), &storepb.JournalRecord{Key: "mark 1"})

	for key := range good {
		rows := maps.Clone(good)
		rows[key] = []byte{0xff}
		_, owner, _, _, _ := mailbox.Split([]byte(key))
		if skipped := rows.restore(t, 0); !slices.Equal(skipped, []string{owner}) {
			t.Errorf("with damage in %q, the restore has skipped %v", key, skipped)
		}
		if cursors := home.Key(id, 'F'); owner == group.BranchID(id) && !bytes.Equal(rows[string(cursors)], good[string(cursors)]) {
			t.Error("the group has moved the cursor of a branch that did not catch up")
		}
	}
}

// A backup of several nodes mixes the rows of their shards.
func TestCheckerNamesOnlyFaultyActors(t *testing.T) {
	var found []string
	c := NewChecker(restoredAt, inHome, func(f Faulty) { found = append(found, f.Actor) })
	add := func(shard uint32, id string, kind mailbox.Kind, suffix []byte, m proto.Message) {
		value, _ := proto.Marshal(m)
		c.Row(mailbox.Space{Shard: shard}.Key(id, kind, suffix...), value)
	}
	add(1, "ann", mailbox.Device, mailbox.U32(1), &storepb.DeviceRow{Device: 1, Start: 5})
	add(2, "bob", mailbox.Device, mailbox.U32(1), &storepb.DeviceRow{Device: 1, Start: 6})
	add(1, "ann", mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 5})
	add(2, "bob", mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 5})
	if c.Finish(); !slices.Equal(found, []string{"bob"}) {
		t.Errorf("found %v", found)
	}
}
