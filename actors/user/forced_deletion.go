package user

import (
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/actors/user/pushtoken"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// forcedDeletion is the actor.Deletion of a quarantined user. It leaves what accounts.erase leaves, as far as
// those rows can be read. It ignores the errors of reads, because the host sees those of the store.
type forcedDeletion struct{ kind *kind }

func (forcedDeletion) Asked(ask *nodepb.Ask) bool { return ask.GetManageUser().GetDelete() }

// begin starts a step of a user that has nothing but its account.
func (f forcedDeletion) begin(ctx actor.Context, id string) *State {
	account, err := table.ReadStored[storepb.AccountRow](ctx.Rows, mailbox.Account, nil)
	if account == nil || err != nil {
		// No earlier token may fit a device of the name's next owner.
		now, _ := actor.EraAt(time.UnixMilli(int64(ctx.Now)))
		account = &storepb.AccountRow{LastDevice: now.LastDevice()}
	}

	u := newState(id, f.kind)
	u.account, ctx.Rows = account, noRows{}
	u.begin(ctx)
	return u
}

func (f forcedDeletion) Row(ctx actor.Context, id string, row actor.Row) (keep bool, out actor.Output) {
	switch mailbox.Kind(row.Kind) {
	case mailbox.Account, mailbox.Mailbox, mailbox.Device:
		return true, out // for Finish
	case mailbox.Sender, mailbox.Senders, mailbox.Result, mailbox.Watermark:
		return f.conversationRow(ctx, id, row)
	case table.Memberships:
		u := f.begin(ctx, id)
		if of := string(row.Suffix); strings.HasPrefix(of, ident.GroupPrefix) {
			membershipsOf(u).leave(of, u.account.GetCreated())
		}
		return false, u.out
	case table.PushTargets:
		var target storepb.PushTarget
		if device, err := number32(row.Suffix); err == nil && target.UnmarshalVT(row.Value) == nil && target.GetClaimed() != 0 {
			out.Effects = append(out.Effects, actor.Relay{Step: storepb.NewPushRelease(pushtoken.ID(&target), id, device)})
		}
	}
	return false, out
}

// conversationRow keeps a conversation that can be read, so that its peer sees no order twice. At the row with
// its last order, it reports the waiting messages as undelivered.
func (f forcedDeletion) conversationRow(ctx actor.Context, id string, row actor.Row) (keep bool, out actor.Output) {
	peer, _, err := mailbox.SplitPeer(row.Suffix)
	c := newConv(peer)
	if err != nil || c.readRows(ctx.Rows, "") != nil {
		return false, out
	}

	var sender storepb.Sender
	hasLastOrder := mailbox.Kind(row.Kind) == mailbox.Sender && sender.UnmarshalVT(row.Value) == nil && sender.GetOrder() == c.lastOrder
	if !hasLastOrder || c.delivered >= c.lastOrder {
		return true, out
	}

	u := f.begin(ctx, id)
	u.convs.byPeer.Set(peer, c)
	c.undelivered = ranges.Union(c.undelivered, []*storepb.Range{{First: c.delivered + 1, Last: c.lastOrder}})
	c.advance()
	u.index.progress(nil, nil, peer)
	u.convs.receipts([]string{peer})
	return true, u.out
}

func (f forcedDeletion) Finish(ctx actor.Context, id string) actor.Output {
	u := f.begin(ctx, id)
	_ = ctx.Rows.Scan(byte(mailbox.Device), nil, nil, func(suffix, _ []byte) error {
		u.put(mailbox.Device, suffix, nil)
		if device, err := number32(suffix); err == nil {
			u.account.LastDevice = max(u.account.GetLastDevice(), device)
			u.devices.add(&storepb.DeviceRow{Device: device}, 0)
		}
		return nil
	})
	accountsOf(u).erase()

	counters, _ := table.ReadStored[storepb.MailboxRow](ctx.Rows, mailbox.Mailbox, nil)
	u.index.lastSeq, u.index.lastTime = counters.GetLastSeq(), counters.GetLastTime()
	u.index.head = u.index.lastSeq + 1
	u.header.split()
	return u.out
}
