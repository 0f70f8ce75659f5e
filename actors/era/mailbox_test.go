package era

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

var (
	restoredAt = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	bobsSpace  = mailbox.Space{Shard: 1}
)

// restoreBob restores a mailbox with a receipt and three messages from alice, of which the second has
// expired. Device 1 has acked the first, and the third is hidden from device 2.
func restoreBob(t *testing.T) (rowMap, actor.Era) {
	rows := rowMap{}
	put := func(kind mailbox.Kind, suffix []byte, m proto.Message) {
		rows[string(bobsSpace.Key("bob", kind, suffix...))], _ = proto.Marshal(m)
	}
	put(mailbox.Account, nil, &storepb.AccountRow{Created: 1, LastDevice: 2})
	put(mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: 50})
	put(mailbox.Device, mailbox.U32(1), &storepb.DeviceRow{Device: 1})
	put(mailbox.Device, mailbox.U32(2), &storepb.DeviceRow{Device: 2, Start: 5, Hidden: []*storepb.Range{{First: 25, Last: 35}}})
	put(mailbox.Cursor, mailbox.U32(1), &storepb.Cursor{Device: 1, Seq: 15})
	put(mailbox.Sender, mailbox.SenderSuffix("alice", 1), &storepb.Sender{Order: 3})
	for i, expires := range []uint64{1 << 60, 1, 1 << 60} {
		seq, m := uint64(10*i+10), &storepb.Message{From: "alice", Peer: "alice", Order: uint64(i + 1)}
		put(mailbox.Entry, mailbox.U64(seq), &storepb.Entry{Seq: seq, Expires: expires, Body: &storepb.Entry_Message{Message: m}})
	}
	receipt := &storepb.Receipt{Peer: "alice", By: "alice", Delivered: 1}
	put(mailbox.Entry, mailbox.U64(40), &storepb.Entry{Seq: 40, Body: &storepb.Entry_Receipt{Receipt: receipt}})
	put(mailbox.Receipt, append(mailbox.Peer("alice"), "alice"...), &storepb.ReceiptRow{Seq: 40, Receipt: receipt})
	err := Begin(Config{Store: rows, Shards: 1, ShardOf: func(string) uint32 { return 1 }, Now: restoredAt, Yield: func() error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	era, _ := actor.EraAt(restoredAt)
	return rows, era
}

// toldAlice makes a request of bob's first device, and returns the receipt that it causes.
func toldAlice(t *testing.T, rows rowMap, era actor.Era, ask *nodepb.Ask) string {
	ask.Asker, ask.Device = "bob", 1
	own := host.StoredRows(rows, bobsSpace).Local("bob")
	core, err := user.Kind(user.DefaultSettings()).Load("bob", own, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := core.Prepare(ask, own); err != nil {
		t.Fatal(err)
	}
	now := uint64(restoredAt.UnixMilli())
	for _, e := range core.Step(actor.Context{Now: now, Expiry: now, Level: feature.Newest, Era: era, Rows: own}, ask).Effects {
		if relay, ok := e.(actor.Relay); ok {
			w := relay.Step.GetWatermark()
			text := fmt.Sprint("delivered ", w.GetDelivered(), " read ", w.GetRead())
			for _, r := range w.GetUndelivered() {
				text += fmt.Sprint(" except ", r.GetFirst(), r.GetLast())
			}
			return text
		}
	}
	return ""
}

// An ack or a read from the lost cluster confirms only what the device must have had.
func TestClaimsFromLostCluster(t *testing.T) {
	ack := func(seq uint64) *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: seq}}}
	}
	read := func(order uint64) *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_Read{Read: &nodepb.Read{Peer: "alice", Order: order}}}
	}
	otherEra := actor.FirstEra.Floor() + 1
	for i, c := range []struct {
		ask  *nodepb.Ask
		want string
	}{
		{ack(60), ""},
		{read(7), "delivered 3 read 3 except 2 2"},
		{ack(otherEra), ""},
		{read(otherEra), ""},
	} {
		rows, era := restoreBob(t)
		if got := toldAlice(t, rows, era, c.ask); got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}

// Whatever pointed at an entry points at its new seq.
func TestRestoreRenumbers(t *testing.T) {
	rows, era := restoreBob(t)
	floor := era.Floor()
	for i, c := range []struct {
		kind   mailbox.Kind
		suffix []byte
		want   proto.Message
	}{
		{mailbox.Mailbox, nil, &storepb.MailboxRow{LastSeq: floor + 3}},
		{mailbox.Entry, mailbox.U64(30), &storepb.Entry{}},
		{mailbox.Cursor, mailbox.U32(1), &storepb.Cursor{Device: 1, Seq: floor + 1}},
		{mailbox.Device, mailbox.U32(2), &storepb.DeviceRow{Device: 2, Start: floor, Hidden: []*storepb.Range{{First: floor + 2, Last: floor + 2}}}},
		{mailbox.Receipt, append(mailbox.Peer("alice"), "alice"...), &storepb.ReceiptRow{Seq: floor + 3, Receipt: &storepb.Receipt{Peer: "alice", By: "alice", Delivered: 1}}},
	} {
		got := c.want.ProtoReflect().New().Interface()
		if err := proto.Unmarshal(rows[string(bobsSpace.Key("bob", c.kind, c.suffix...))], got); err != nil || !proto.Equal(got, c.want) {
			t.Errorf("row %d is %v, want %v: %v", i, got, c.want, err)
		}
	}
}
