package session

import (
	"errors"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// delivery writes mailbox entries to a device, and passes its acks and reads to
// the user's actor. A session that has caught up is live: the actor sends it each new entry, which
// arrives at push. Any other session asks for the entries with pull, and gets them at page.
type delivery struct{ part }

// pull requests the entries after the last one written, unless the connection is above its
// high water mark or the pacer holds them back.
func (d *delivery) pull(s *session) {
	if s.attachState != registered {
		return
	}
	if d.conns.Pending(s.conn)+len(s.out) > d.cfg.HighWater {
		if s.stream != lagging {
			d.metrics.Lags.Inc()
		}
		s.stream = lagging
		return
	}
	if d.g.pacer.holdBack(s) {
		s.stream = lagging
		return
	}
	s.stream = pulling
	err := d.users.Tell(s.user, &nodepb.Pull{
		Origin: s.origin(), After: s.written, MaxEntries: d.g.pulls.reserve(s), MaxBytes: uint32(d.g.pacer.pageBytes(s)),
	})
	if err != nil {
		d.g.pulls.release(s)
		d.g.reattach.detach(s)
	}
}

// Drained resumes delivery to a connection that has written its queue.
func (g *Gateway) Drained(conn uint64) {
	s := g.table.find(conn)
	if s == nil || s.state != attached {
		return
	}
	if s.stream == lagging {
		g.pulls.next(s)
	}
	g.subscriptions.wake(s)
}

// page writes the response to a Pull. After a change of leader two pages may be on their way,
// and the first may hold fewer entries.
func (d *delivery) page(s *session, m *nodepb.Page) {
	if m.GetSession() != s.number || s.attachState != registered || m.GetAfter() > s.written {
		return
	}
	d.g.pulls.release(s)
	if s.reread.needed(d.at, m.GetEntries()) {
		d.g.pulls.next(s)
		return
	}

	// Write the entries that the device does not have yet.
	asked := s.stream == pulling && m.GetAfter() == s.written
	before := s.written
	for _, e := range m.GetEntries() {
		if e.GetSeq() > s.written {
			d.entry(s, e)
		}
		if s.state == closing {
			return
		}
	}
	if !asked && s.written == before {
		return
	}

	// Tell the device when it has its backlog, and how many entries it has missed.
	if known := max(s.skippedTotal, m.GetSkippedConfirmed()); m.GetSkipped() > known {
		s.skipped, s.skippedTotal = s.skipped+m.GetSkipped()-known, m.GetSkipped()
	}
	switch {
	case !s.drained && (m.GetEnd() || s.written >= s.backlog):
		if s.waited == 0 {
			d.g.output.sendNow(s) // an empty page can come in the round of the welcome, which simple clients expect alone
		}
		d.metrics.MailboxDepth.Observe(float64(s.waited))
		d.writeDrained(s)
	case s.drained && s.skipped > 0: // the device has fallen behind while connected
		d.writeDrained(s)
	}

	// Ask for the next page, or go live.
	switch {
	case !m.GetEnd():
		if s.pace.window != 0 {
			d.g.output.sendNow(s) // with its own ping, even if the next page comes in this round
		}
		d.g.pulls.next(s)
	case asked:
		s.stream = live
	}
}

func (d *delivery) writeDrained(s *session) {
	frame := &clientpb.Drained{Seq: s.written, Skipped: s.skipped}
	s.drained, s.skipped = true, 0
	d.g.output.write(s, &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Drained{Drained: frame}})
}

// push writes a new entry to a live session.
func (d *delivery) push(s *session, m *nodepb.Push) {
	switch e := m.GetEntry(); {
	case s.attachState == detached:
		d.g.reattach.prefer(s)
	case m.GetSession() != s.number || s.stream != live || e.GetSeq() <= s.written:
		// If the session is not live, this page or the next one holds the entry.
		return
	case m.GetPrevious() != s.written:
		d.metrics.Gaps.Inc()
		d.pull(s)
	case d.conns.Pending(s.conn)+len(s.out) > d.cfg.HighWater || d.g.pacer.room(s) <= 0:
		d.pull(s) // turns it to lagging
	case frames.AnyExpired(d.at, e):
		d.pull(s)
	default:
		d.entry(s, e)
		if t := e.GetMessage().GetTime(); t != 0 {
			accepted := time.UnixMilli(int64(t >> 16)) // the low 16 bits are a counter
			d.metrics.DeliverSeconds.Observe(max(0, d.at.Sub(accepted).Seconds()))
		}
	}
}

// entry writes one entry of the mailbox.
func (d *delivery) entry(s *session, e *storepb.Entry) {
	d.g.output.begin(s)
	out, ok, err := frames.AppendEntry(s.out, s.enc, e, s.device)
	if errors.Is(err, frames.ErrUnknownEntry) {
		// Acks are cumulative: if the entry were skipped, the next ack would delete it unseen.
		d.log.Error("mailbox entry is of a kind that this version does not know; closing the session. Upgrade this node",
			"user", s.user, "device", s.device, "seq", e.GetSeq())
		d.g.close(s, CloseUnavailable, "this node is too old for an entry in the mailbox; reconnect to another node")
		return
	}
	if err != nil || ok {
		d.g.output.commit(s, out, err)
	}
	if s.state == closing {
		return
	}
	s.written = e.GetSeq()
	if !s.drained {
		s.waited++
	}
	if m := e.GetMessage(); m != nil {
		s.after = max(s.after, m.GetTime())
		d.tracer.Written(s.user, s.device, e)
		d.metrics.Delivers.Inc()
		if frames.IsGroup(m.GetPeer()) {
			d.metrics.GroupDelivers.Inc()
		}
	}
}

// ack passes a device's ack to its actor, unless an earlier ack has covered it.
func (d *delivery) ack(s *session, ref uint32, m *clientpb.Ack) {
	switch {
	case m.GetSeq() > s.written:
		d.g.fault(s, ref, "", fault.New(fault.InvalidArgument, "", "ack.seq: %d was not delivered to this device", m.GetSeq()))
	case m.GetSeq() > s.cursor:
		s.cursor, s.ackedLately = m.GetSeq(), true
		if s.attachState == detached {
			return // Attach will carry the cursor
		}
		d.tellAck(s)
	}
}

// tellAck sends the cursor and reports whether it was accepted. If not, the next Attach
// carries it.
func (d *delivery) tellAck(s *session) bool {
	if err := d.users.Tell(s.user, &nodepb.Ack{Origin: s.origin(), Seq: s.cursor}); err != nil {
		d.metrics.RejectedInputs.Inc()
		d.g.reattach.detach(s)
		return false
	}
	return true
}
