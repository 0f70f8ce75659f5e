package user

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// load reads a user's rows, except those of conversations and features.
// It drops the attachments of devices that are not linked.
func (k *kind) load(id string, rows actor.Rows, attachments []actor.Attachment) (*State, error) {
	u := newState(id, k)
	u.refreshSettings()
	l := loader{rows: rows}
	l.get(mailbox.Account, nil, func(v []byte) error {
		u.account = &storepb.AccountRow{}
		return u.account.UnmarshalVT(v)
	})
	if u.account == nil && l.err == nil {
		// A client that guesses names hits many empty users. One scan instead of one
		// for each kind of row makes that six times cheaper.
		var some bool
		if some, l.err = rows.Any(); !some {
			u.noRows, l.rows = true, noRows{}
		}
	}
	u.header.load(&l)
	historyOf(u).load(&l)
	for _, tb := range k.tables {
		// An empty table is complete, so a user without blocks or groups pays for no further read.
		if tb.InUse != nil && tb.InUse(u.account) || slices.Contains(u.header.tables, byte(tb.Kind)) {
			u.rows.SetPartial(tb.Kind)
		}
	}
	for _, d := range u.devices.list {
		l.get(mailbox.Seen, u.devices.suffix(d.number()), func(v []byte) error {
			var r storepb.SeenRow
			err := r.UnmarshalVT(v)
			d.seen, d.spared = max(d.seen, r.GetLastSeen()), r.GetSpared()
			return err
		})
	}
	if from := u.summary.load(&l); l.err == nil {
		var entries storedEntries
		entries, l.err = readEntries(l.rows, id, from, u.index.lastSeq)
		u.index.prepend(entries)
	}
	if l.err != nil {
		return nil, fmt.Errorf("user: load: %w", l.err)
	}
	for _, a := range attachments {
		switch d := u.devices.get(a.Device); {
		case a.Ending:
			u.sessions.ending = append(u.sessions.ending, a)
		case d == nil, a.Listed && u.account.GetBanned():
		case a.Parked():
			u.polls.parked = append(u.polls.parked, a)
		case a.Next:
			d.next = a
		default:
			d.att = a
			d.att.CaughtUp = false // Attachments derives it
		}
	}
	u.rows.Store = rows
	for _, kind := range [...]mailbox.Kind{table.Skipped, table.PushTargets, table.Pushed} { // most steps look there
		u.readPerDevice(kind)
	}
	if u.quota.groupSpace() <= 0 { // entries may be waiting for space
		u.inbox.sync()
	}
	u.push.load()
	u.quota.full = u.quota.copiesFull()
	u.schedule()
	u.rows.Store = nil
	return u, u.rows.Err
}

// load reads the header and the devices.
func (h *header) load(l *loader) {
	var row storepb.MailboxRow
	l.get(mailbox.Mailbox, nil, row.UnmarshalVT)
	ix, devices := &h.u.index, &h.u.devices
	ix.lastSeq, ix.lastTime = row.GetLastSeq(), row.GetLastTime()
	if h.extended = row.GetHead() != 0; h.extended {
		ix.head, h.tables = row.GetHead(), row.GetTables()
		for pairs := row.GetCursors(); len(pairs) >= 2 && l.err == nil; pairs = pairs[2:] {
			key, before := devices.suffix(uint32(pairs[0])), len(devices.list)
			l.get(mailbox.Device, key, func(v []byte) error { return devices.loadDevice(key, v) })
			if l.err == nil && (len(devices.list) == before || pairs[1] > ix.lastSeq-devices.list[before].start) {
				l.err = damagedIf(true, "device %d has no row, or a cursor before its start", pairs[0])
			} else if l.err == nil {
				devices.list[before].cursor = ix.lastSeq - pairs[1]
			}
		}
	} else {
		h.loadSeparateRows(l)
	}
	if l.err == nil && ix.head-1 > ix.lastSeq {
		l.err = damagedIf(true, "head %d past seq %d", ix.head, ix.lastSeq)
	}
}

// loadSeparateRows finds what a header lacks that is not extended.
func (h *header) loadSeparateRows(l *loader) {
	var head storepb.HeadRow
	l.get(mailbox.Head, nil, head.UnmarshalVT)
	h.u.index.head = max(1, head.GetHead())
	for _, tb := range h.u.kind.tables {
		if tb.InUse == nil {
			l.scan(tb.Kind, nil, func(_, _ []byte) error {
				h.tables = append(h.tables, byte(tb.Kind))
				return actor.SkipRest
			})
		}
	}
	l.scan(mailbox.Device, nil, h.u.devices.loadDevice)
	for _, d := range h.u.devices.list {
		l.get(mailbox.Cursor, mailbox.U32(d.number()), func(v []byte) error {
			var r storepb.Cursor
			err := r.UnmarshalVT(v)
			d.cursor = max(d.cursor, r.GetSeq())
			return cmp.Or(err, damagedIf(d.cursor > h.u.index.lastSeq, "cursor %d past seq %d", d.cursor, h.u.index.lastSeq))
		})
	}
}

// loader reads until the first error, which it keeps.
type loader struct {
	rows actor.Rows
	err  error
}

func (l *loader) note(kind mailbox.Kind, err error) {
	if err != nil {
		l.err = fmt.Errorf("rows of kind %q: %w", rune(kind), err)
	}
}

func (l *loader) scan(kind mailbox.Kind, from []byte, fn func(suffix, value []byte) error) {
	if l.err == nil {
		l.note(kind, l.rows.Scan(byte(kind), nil, from, fn))
	}
}

// get calls fn if the row exists.
func (l *loader) get(kind mailbox.Kind, suffix []byte, fn func(value []byte) error) {
	if l.err == nil {
		value, ok, err := l.rows.Get(byte(kind), suffix)
		if ok {
			err = fn(value)
		}
		l.note(kind, err)
	}
}

// damagedIf reports a row that has a valid checksum but an impossible value.
func damagedIf(damaged bool, format string, args ...any) error {
	if !damaged {
		return nil
	}
	return fmt.Errorf("damaged: "+format, args...)
}

// number32 reads a suffix that is a device number.
func number32(suffix []byte) (uint32, error) {
	if len(suffix) != 4 {
		return 0, damagedIf(true, "suffix of %d bytes is no device", len(suffix))
	}
	return binary.BigEndian.Uint32(suffix), nil
}

// suffix is mailbox.U32 without an allocation. The result is valid until the next call.
func (ds *devices) suffix(device uint32) []byte {
	return binary.BigEndian.AppendUint32(ds.inline.suffix[:0], device)
}

func (ds *devices) loadDevice(k, v []byte) error {
	row := &storepb.DeviceRow{}
	n, err := number32(k)
	err = cmp.Or(err, row.UnmarshalVT(v))
	err = cmp.Or(err, damagedIf(row.GetDevice() != n, "device %d under key %d", row.GetDevice(), n))
	err = cmp.Or(err, damagedIf(row.GetStart() > ds.u.index.lastSeq, "device %d starts past seq %d", n, ds.u.index.lastSeq))
	err = cmp.Or(err, damagedIf(len(ds.list) > 0 && ds.list[len(ds.list)-1].number() >= n, "device %d is out of order", n))
	ds.add(row, row.GetLinked())
	return err
}

// storedEntries is what memory keeps of consecutive entries.
type storedEntries struct {
	items  []item
	alerts []alert
}

// entryGets is the most seqs that are read one by one. It covers what a summary leaves out.
const entryGets = 2 * summaryStep

// eachEntry decodes the stored entries with the seqs from first to last.
func eachEntry(rows actor.Rows, first, last uint64, fn func(*storepb.Entry) error) error {
	decode := func(seq uint64, value []byte) error {
		e := &storepb.Entry{}
		if err := e.UnmarshalVT(value); err != nil || e.GetSeq() != seq {
			return cmp.Or(err, damagedIf(true, "entry %d under key %d", e.GetSeq(), seq))
		}
		return fn(e)
	}
	l := loader{rows: rows}
	switch {
	case last < first:
	case last-first < entryGets:
		for i := range last - first + 1 {
			l.get(mailbox.Entry, mailbox.U64(first+i), func(value []byte) error { return decode(first+i, value) })
		}
	default:
		l.scan(mailbox.Entry, mailbox.U64(first), func(key, value []byte) error {
			if len(key) != 8 {
				return damagedIf(true, "entry with a suffix of %d bytes", len(key))
			}
			if seq := binary.BigEndian.Uint64(key); seq <= last {
				return decode(seq, value)
			}
			return actor.SkipRest
		})
	}
	return l.err
}

func readEntries(rows actor.Rows, user string, first, last uint64) (storedEntries, error) {
	if last < first {
		return storedEntries{}, nil
	}
	var s storedEntries
	err := eachEntry(rows, first, last, func(e *storepb.Entry) error {
		it := itemOf(user, e)
		if n := len(s.items); n > 0 && s.items[n-1].peer == it.peer {
			it.peer = s.items[n-1].peer // a backlog keeps one copy of the name
		}
		s.items = append(s.items, it)
		if e.GetNotifyAt() != 0 {
			s.alerts = append(s.alerts, alertOf(e))
		}
		return nil
	})
	return s, err
}

// prepend adds entries that are older than those in the index.
func (ix *index) prepend(entries storedEntries) {
	for i := range entries.items {
		entries.items[i].acked = ix.u.devices.ackedByAny(entries.items[i])
	}
	ix.items, ix.u.push.alerts = append(entries.items, ix.items...), append(entries.alerts, ix.u.push.alerts...)
	ix.usage = usageOf(ix.u.summary.unread)
	for _, it := range ix.items {
		ix.count(it, 1)
	}
}

// noRows stands in for the store when a user is known to have no rows.
type noRows struct{}

func (noRows) Scan(byte, []byte, []byte, func(_, _ []byte) error) error { return nil }
func (noRows) Get(byte, []byte) ([]byte, bool, error)                   { return nil, false, nil }
func (noRows) Local(string) actor.Rows                                  { return nil }
func (noRows) Any() (bool, error)                                       { return false, nil }
