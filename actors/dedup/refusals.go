package dedup

import (
	"bytes"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// refusalsPlace is beyond the window. Its row lists a device's last refused sends.
const refusalsPlace = 0xFF

// NeedsRefusals reports whether Refusals has anything to do.
func NeedsRefusals(p *storepb.RewritePeriods, m *nodepb.Send) bool {
	return p.GetRefusals() || m.GetRewrite().GetRefused()
}

// Refusals remembers the sends that the hook refuses. A client may miss a refusal, and repeat the
// send when the hook would allow it. That is refused if a later one has been accepted meanwhile.
func (r *Rewrites) Refusals(ctx *actor.Context, rows actor.Rows, p *storepb.RewritePeriods, d *Device, m *nodepb.Send) (w Write, f *nodepb.Fault, err error) {
	var row *storepb.Rewrite
	for period := p.GetLast() + 1; p.GetRefusals() && period > p.GetFirst() && row == nil && err == nil; period-- {
		row, err = r.get(rows, d.key(period-1, m, refusalsPlace))
	}
	list := row.GetRefusals()
	switch i := slices.IndexFunc(list, func(x *storepb.RefusedSend) bool { return bytes.Equal(x.GetId(), m.GetId()) }); {
	case i >= 0 && list[i].GetAccepted() < d.accepted:
		f = fault.New(fault.PermissionDenied, fault.ReasonSendRefused, "id: this message was refused when it was first sent")
	case i < 0 && m.GetRewrite().GetRefused():
		list = slices.Concat(list[max(0, len(list)-limits.IdempotencyWindow+1):], []*storepb.RefusedSend{{Id: m.GetId(), Accepted: d.accepted}})
		period := max(uint32(ctx.Now/periodMillis), p.GetLast())
		w = r.put(ctx, p, period, d.key(period, m, refusalsPlace), &storepb.Rewrite{Refusals: list})
	}
	return w, f, err
}

func (d *Device) key(period uint32, m *nodepb.Send, place int) []byte {
	return slices.Concat(mailbox.U32(period), mailbox.SenderSuffix(m.GetOrigin().GetUser(), d.number), []byte{byte(place)})
}
