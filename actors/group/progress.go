package group

import (
	"cmp"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// progressSize is the most members in the progress row.
const progressSize = 128

// progress stores the members' watermarks. One row holds those that are ahead of the members' own
// rows, so that a message does not rewrite a row for each member. Undelivered ranges are rare and
// may be long, so they are always in the member's row.
type progress struct {
	ahead   map[string]bool // the members that belong in the row
	unsaved bool

	reported map[string]*storepb.Watermark // by member: to be confirmed at saveAt
	saveAt   uint64
}

func (g *group) loadProgress(rows actor.Rows) error {
	row, err := core.Get[storepb.GroupProgress](rows, core.ProgressRow, nil)
	for _, w := range row.GetMembers() {
		m := g.named(w.GetPeer())
		if m == nil {
			continue
		}
		g.progress.ahead[w.GetPeer()] = true
		if m.GetProgress() == nil {
			m.Progress, w.Peer = w, "" // there is nothing to merge it with
		} else {
			advance(m, w)
		}
	}
	return err
}

// advance merges a watermark into a member's. It reports whether the orders have moved, and whether
// more of them are undelivered.
func advance(m *storepb.GroupMemberRow, w *storepb.Watermark) (moved, lost bool) {
	if m.GetProgress() == nil {
		m.Progress = &storepb.Watermark{}
	}
	p := m.GetProgress()
	// A branch may report an earlier membership of the name, which ended below joined.
	undelivered := ranges.Union(p.GetUndelivered(), ranges.Within(w.GetUndelivered(), m.GetJoined(), w.GetDelivered()))
	moved = w.GetDelivered() > p.GetDelivered() || w.GetRead() > p.GetRead()
	lost = !ranges.Equal(undelivered, p.GetUndelivered())

	p.Delivered, p.Read = max(w.GetDelivered(), p.GetDelivered()), max(w.GetRead(), p.GetRead())
	p.Undelivered = undelivered
	return moved, lost
}

// takeProgress takes the watermarks that a branch reports. A report that does not repeat was left
// in an outbox by a release before 0.3. It comes only once, so it is stored now.
func (t *step) takeProgress(report *storepb.GroupProgress) {
	p := &t.progress
	t.output.Lazy = true
	for _, w := range report.GetMembers() {
		if report.GetRepeats() {
			p.reported[w.GetPeer()] = w
			p.saveAt = cmp.Or(p.saveAt, t.output.Ctx.Now+core.Millis(limits.BookkeepingDelay))
		}
		m := t.named(w.GetPeer())
		if m == nil {
			continue
		}
		switch moved, lost := advance(m, w); {
		case lost, moved && !report.GetRepeats():
			t.putMember(m)
			t.receiptsSoon()
		case moved:
			p.ahead[w.GetPeer()], p.unsaved = true, true
			t.receiptsSoon()
		}
	}
	if !report.GetRepeats() {
		t.saveProgress()
	}
}

// saveProgress writes the progress row if it has changed. If that would be too long, it writes
// the members' rows instead.
func (t *step) saveProgress() {
	p := &t.progress
	if !p.unsaved {
		return
	}
	p.unsaved = false
	row := make([]byte, 0, usualProgressBytes*min(len(p.ahead), progressSize))
	for _, m := range t.members {
		switch user, w := m.GetMember().GetUser(), m.GetProgress(); {
		case !p.ahead[user]:
		case len(p.ahead) > progressSize:
			t.putMember(m)
		default:
			row = appendProgress(row, user, w)
		}
	}
	if len(row) > 0 {
		t.output.Mutate(new(mailbox.RowMutation).Set(t.id, core.ProgressRow, nil, row))
		return
	}
	clear(p.ahead)
	t.output.Put(core.ProgressRow, "", nil)
}

// usualProgressBytes is about the size of one member in the progress row.
const usualProgressBytes = 32

// appendProgress adds a member to an encoded storepb.GroupProgress. Protobuf joins the lists of messages
// that follow each other, so the row needs no Watermark in memory for each member, at ten times that size.
func appendProgress(row []byte, user string, w *storepb.Watermark) []byte {
	one := storepb.GroupProgress{Members: []*storepb.Watermark{{Peer: user, Delivered: w.GetDelivered(), Read: w.GetRead()}}}
	at := len(row)
	row = append(row, make([]byte, one.SizeVT())...)
	_, err := one.MarshalToSizedBufferVTStrict(row[at:])
	invariant.Check(err == nil, "group: encode progress: %v", err)
	return row
}

// forgetProgress takes former members out of the progress row.
func (t *step) forgetProgress() {
	for user := range t.progress.ahead {
		if t.named(user) == nil {
			delete(t.progress.ahead, user)
			t.progress.unsaved = true
		}
	}
	t.saveProgress()
}

// confirmProgress sends the branches their reports back. It must follow saveProgress.
func (t *step) confirmProgress() {
	type report struct {
		shard uint32
		mark  *storepb.Watermark
	}
	p := &t.progress
	reports := make([]report, 0, len(p.reported))
	for user, w := range p.reported {
		reports = append(reports, report{t.set.ShardOf(user), w})
	}
	slices.SortFunc(reports, func(a, b report) int {
		return cmp.Or(cmp.Compare(a.shard, b.shard), cmp.Compare(a.mark.GetPeer(), b.mark.GetPeer()))
	})

	to, part := branch.ID(t.id), make([]*storepb.Watermark, 0, branch.ReportSize)
	for i, r := range reports {
		part = append(part, r.mark)
		endsShard := i+1 == len(reports) || reports[i+1].shard != r.shard
		if endsShard || len(part) == branch.ReportSize {
			t.output.Effect(actor.Post{Shard: r.shard, Step: branch.ReportStep(to, part, false), Unhurried: true})
			part = part[:0]
		}
	}
	clear(p.reported)
	p.saveAt = 0
}
