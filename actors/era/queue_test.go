package era

import (
	"bytes"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Only the disk bounds parked steps, so they must wait in the store, and not in the memory of a restore.
// They still arrive once, in order, and before the steps of the outbox.
func TestParkedStepsWaitInTheStore(t *testing.T) {
	const parked = 2*limits.ParkedPage + 1
	rows, payload := rowMap{}, []byte("a copy")
	rows.set(home.Key("bob", mailbox.Account), &storepb.AccountRow{Created: 1, LastDevice: 2})
	rows.set(home.Key("bob", mailbox.Device, mailbox.U32(2)...), &storepb.DeviceRow{Device: 2})
	copyOf := func(order uint64) *storepb.Step {
		return &storepb.Step{To: "bob", Body: &storepb.Step_Copy{Copy: &storepb.Message{From: "bob", Device: 1, Peer: "ann", Order: order, Payload: payload}}}
	}
	for n := range uint64(parked) {
		rows.set(home.Key("", mailbox.Parked, mailbox.ParkedSuffix("bob", n)...), copyOf(n+1))
	}
	rows.set(mailbox.OutboxKey(home, 1, 1), copyOf(parked+1))

	countStored := func() error {
		stored := 0
		for _, value := range rows {
			stored += bytes.Count(value, payload)
		}
		if stored != parked+1 {
			t.Fatalf("the store has %d of %d copies", stored, parked+1)
		}
		return nil
	}
	if err := Begin(Config{Store: rows, Shards: 1, ShardOf: inHome, Now: restoredAt, Yield: countStored}); err != nil {
		t.Fatal(err)
	}

	era, _ := actor.EraAt(restoredAt)
	for order := uint64(1); order <= parked+1; order++ {
		var e storepb.Entry
		if err := e.UnmarshalVT(rows[string(home.Key("bob", mailbox.Entry, mailbox.U64(era.Floor()+order)...))]); err != nil || e.GetMessage().GetOrder() != order {
			t.Fatalf("entry %d is %v", order, &e)
		}
	}
}
