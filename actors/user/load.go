package user

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// load reads a user's rows, except those of conversations and features.
// It drops the attachments of devices that are not linked.
func (k *kind) load(id string, rows actor.Rows, attachments []actor.Attachment) (*State, error) {
	u := newState(id, k)
	u.refreshSettings()
	l := loader{rows: rows}
	l.one(mailbox.Account, func(v []byte) error {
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
	l.one(mailbox.Mailbox, func(v []byte) error {
		var r storepb.MailboxRow
		err := r.UnmarshalVT(v)
		u.index.lastSeq, u.index.lastTime = r.GetLastSeq(), r.GetLastTime()
		return err
	})
	l.one(mailbox.Head, func(v []byte) error {
		var r storepb.HeadRow
		err := r.UnmarshalVT(v)
		u.index.head = max(1, r.GetHead())
		return cmp.Or(err, damagedIf(u.index.head-1 > u.index.lastSeq, "head %d past seq %d", u.index.head, u.index.lastSeq))
	})
	for _, tb := range k.tables {
		u.rows.open(&l, tb, u.account)
	}
	l.each(mailbox.Device, nil, u.devices.loadDevice)
	l.each(mailbox.Cursor, nil, u.devices.loadCursor)
	l.each(mailbox.Seen, nil, func(k, v []byte) error {
		var r storepb.SeenRow
		n, err := number32(k)
		err = cmp.Or(err, r.UnmarshalVT(v))
		if d := u.devices.get(n); d != nil {
			d.seen = max(d.seen, r.GetLastSeen())
		}
		return err
	})
	// Start at the head: each deleted entry is a tombstone that costs up to a microsecond.
	var from []byte
	if u.index.head > 1 {
		from = mailbox.U64(u.index.head)
	}
	l.scan(mailbox.Entry, nil, from, u.index.loadEntry)
	if l.err != nil {
		return nil, fmt.Errorf("user: load: %w", l.err)
	}
	for _, a := range attachments {
		switch d := u.devices.get(a.Device); {
		case d == nil:
		case a.Parked():
			u.polls.parked = append(u.polls.parked, a)
		case a.Next:
			d.next = a
		default:
			d.att = a
		}
	}
	u.rows.store = rows
	u.rows.all(skippedRow)         // every pull and ack looks there
	if u.quota.groupSpace() <= 0 { // entries may be waiting for space
		u.inbox.sync()
	}
	u.push.load()
	u.quota.full = u.quota.copiesFull()
	u.schedule()
	u.rows.store = nil
	return u, u.rows.err
}

// loader scans until the first error, which it keeps.
type loader struct {
	rows actor.Rows
	err  error
}

func (l *loader) scan(kind mailbox.Kind, prefix, from []byte, fn func(suffix, value []byte) error) {
	if l.err != nil {
		return
	}
	if err := l.rows.Scan(byte(kind), prefix, from, fn); err != nil {
		l.err = fmt.Errorf("rows of kind %q: %w", rune(kind), err)
	}
}

func (l *loader) each(kind mailbox.Kind, prefix []byte, fn func(suffix, value []byte) error) {
	l.scan(kind, prefix, nil, fn)
}

func (l *loader) one(kind mailbox.Kind, fn func(value []byte) error) {
	l.each(kind, nil, func(_, v []byte) error { return fn(v) })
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

func (ds *devices) loadDevice(k, v []byte) error {
	row := &storepb.DeviceRow{}
	n, err := number32(k)
	err = cmp.Or(err, row.UnmarshalVT(v))
	err = cmp.Or(err, damagedIf(row.GetDevice() != n, "device %d under key %d", row.GetDevice(), n))
	err = cmp.Or(err, damagedIf(row.GetStart() > ds.u.index.lastSeq, "device %d starts past seq %d", n, ds.u.index.lastSeq))
	ds.add(row, row.GetLinked())
	return err
}

func (ds *devices) loadCursor(k, v []byte) error {
	var r storepb.Cursor
	n, err := number32(k)
	err = cmp.Or(err, r.UnmarshalVT(v))
	err = cmp.Or(err, damagedIf(r.GetSeq() > ds.u.index.lastSeq, "cursor %d past seq %d", r.GetSeq(), ds.u.index.lastSeq))
	if d := ds.get(n); d != nil {
		d.cursor = max(d.cursor, r.GetSeq())
	}
	return err
}

func (ix *index) loadEntry(k, v []byte) error {
	if len(k) != 8 {
		return damagedIf(true, "entry with a suffix of %d bytes", len(k))
	}
	seq := binary.BigEndian.Uint64(k)
	// Rows below the head are leftovers of a checkpoint that a crash cut short.
	if seq < ix.head {
		return nil
	}
	e := &storepb.Entry{}
	if err := e.UnmarshalVT(v); err != nil {
		return err
	}
	if e.GetSeq() != seq || seq > ix.lastSeq {
		return damagedIf(true, "entry %d under key %d, last seq %d", e.GetSeq(), seq, ix.lastSeq)
	}
	it := ix.itemOf(e)
	if n := len(ix.items); n > 0 && ix.items[n-1].peer == it.peer {
		it.peer = ix.items[n-1].peer // a backlog keeps one copy of the name
	}
	it.acked = ix.u.devices.ackedByAny(it)
	ix.items = append(ix.items, it)
	ix.count(it, 1)
	if e.GetNotifyAt() != 0 {
		ix.u.push.alerts = append(ix.u.push.alerts, alertOf(e))
	}
	return nil
}

// noRows stands in for the store when a user is known to have no rows.
type noRows struct{}

func (noRows) Scan(byte, []byte, []byte, func(_, _ []byte) error) error { return nil }
func (noRows) Get(byte, []byte) ([]byte, bool, error)                   { return nil, false, nil }
func (noRows) Local(string) actor.Rows                                  { return nil }
func (noRows) Any() (bool, error)                                       { return false, nil }
