package user

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A gateway forgets a cursor once its detach is answered, so the answer must wait until the cursor
// is written.
func TestDetachIsAnsweredOnceItsCursorIsWritten(t *testing.T) {
	d := newDriver(t)
	phone, last := d.state.devices.list[0], d.state.index.lastSeq
	m := &nodepb.Detach{Origin: d.origin(5, 1), Acked: last, Again: true}
	answered := func(ctx actor.Context) bool {
		ctx.Now = 1_750_000_000_000
		return slices.ContainsFunc(d.state.Step(ctx, m).Effects, func(e actor.Effect) bool {
			to, _ := e.(actor.ToConn)
			a, _ := to.Msg.(*nodepb.Detached)
			return to.Conn == 5 && a.GetAcked() == last
		})
	}
	if answered(actor.Context{OutboxFull: true}) {
		t.Error("answered while the outbox is full")
	}
	if !answered(actor.Context{}) || phone.cursor != last {
		t.Errorf("no answer, or the cursor %d is not %d", phone.cursor, last)
	}
	if !answered(actor.Context{OutboxFull: true}) {
		t.Error("no answer for a cursor that is already written")
	}
	m.Origin.Device = 99
	if !answered(actor.Context{}) {
		t.Error("no answer for a device that is not linked")
	}
}
