package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// header is the user's MailboxRow, extended by the head, each device's cursor and the tables in use.
// So a message and its ack rewrite one row instead of three, and an activation knows every key that
// it must read. A restore and releases before 0.3 leave separate Head and Cursor rows. The first write
// extends the header, and those rows are ignored from then on.
type header struct {
	u        *State
	extended bool
	changed  bool   // the list of devices or tables has changed since the last write
	tables   []byte // the kinds without table.Spec.inUse that may have rows
}

// fill sets a row to the current state. It is valid until the next step.
func (h *header) fill(row *storepb.MailboxRow) *storepb.MailboxRow {
	ix, scratch := &h.u.index, h.u.scratch
	row.LastSeq, row.LastTime = ix.lastSeq, ix.lastTime
	if h.extended {
		from := len(scratch.cursors)
		for _, d := range h.u.devices.list {
			scratch.cursors = append(scratch.cursors, uint64(d.number()), ix.lastSeq-d.cursor)
		}
		row.Head, row.Cursors, row.Tables = ix.head, slices.Clip(scratch.cursors[from:]), h.tables
		h.changed = false
	}
	return row
}

// noteRow runs when a feature writes a row.
func (h *header) noteRow(kind mailbox.Kind) {
	listable := func(tb table.Spec) bool { return tb.Kind == kind && tb.InUse == nil }
	if !slices.Contains(h.tables, byte(kind)) && slices.ContainsFunc(h.u.kind.tables, listable) {
		h.tables, h.changed = append(h.tables, byte(kind)), true
	}
}

// save ends a step.
func (h *header) save() {
	if h.changed && h.extended {
		h.u.put(mailbox.Mailbox, nil, h.fill(&storepb.MailboxRow{}))
	}
	h.changed = false
}

// split goes back to separate rows, which is the form that a restore works on.
func (h *header) split() {
	h.extended = false
	h.u.put(mailbox.Mailbox, nil, h.fill(&storepb.MailboxRow{}))
	h.u.put(mailbox.Head, nil, &storepb.HeadRow{Head: h.u.index.head})
	for _, d := range h.u.devices.list {
		h.u.put(mailbox.Cursor, mailbox.U32(d.number()), &storepb.Cursor{Device: d.number(), Seq: d.cursor})
	}
}
