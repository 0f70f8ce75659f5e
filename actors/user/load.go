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
	s := &State{id: id, kind: k, settings: k.settings, head: 1, convs: map[string]*conv{}}
	s.refreshSettings()
	l := loader{rows: rows}
	l.one(mailbox.Account, func(v []byte) error {
		s.account = &storepb.AccountRow{}
		return s.account.UnmarshalVT(v)
	})
	if s.account == nil && l.err == nil {
		// A client that guesses names hits many empty users. One scan instead of one
		// for each kind of row makes that six times cheaper.
		var some bool
		if some, l.err = rows.Any(); !some {
			s.noRows, l.rows = true, noRows{}
		}
	}
	l.one(mailbox.Mailbox, func(v []byte) error {
		var r storepb.MailboxRow
		err := r.UnmarshalVT(v)
		s.lastSeq, s.lastTime = r.GetLastSeq(), r.GetLastTime()
		return err
	})
	l.one(mailbox.Head, func(v []byte) error {
		var r storepb.HeadRow
		err := r.UnmarshalVT(v)
		s.head = max(1, r.GetHead())
		return cmp.Or(err, damagedIf(s.head-1 > s.lastSeq, "head %d past seq %d", s.head, s.lastSeq))
	})
	for _, tb := range k.tables {
		s.rows.open(&l, tb, s.account)
	}
	l.each(mailbox.Device, nil, s.loadDevice)
	l.each(mailbox.Cursor, nil, s.loadCursor)
	l.each(mailbox.Seen, nil, func(k, v []byte) error {
		var r storepb.SeenRow
		n, err := number32(k)
		err = cmp.Or(err, r.UnmarshalVT(v))
		if d := s.device(n); d != nil {
			d.seen = max(d.seen, r.GetLastSeen())
		}
		return err
	})
	// Start at the head: each deleted entry is a tombstone that costs up to a microsecond.
	var from []byte
	if s.head > 1 {
		from = mailbox.U64(s.head)
	}
	l.scan(mailbox.Entry, nil, from, s.loadEntry)
	if l.err != nil {
		return nil, fmt.Errorf("user: load: %w", l.err)
	}
	for _, a := range attachments {
		switch d := s.device(a.Device); {
		case d == nil:
		case a.Parked():
			s.parked = append(s.parked, a)
		case a.Next:
			d.next = a
		default:
			d.att = a
		}
	}
	s.rows.store = rows
	s.rows.all(skippedRow)   // every pull and ack looks there
	if s.groupSpace() <= 0 { // entries may be waiting for space
		s.syncGroups()
	}
	s.loadPush()
	s.full = s.copiesFull()
	s.schedule()
	s.rows.store = nil
	return s, s.rows.err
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

func (s *State) loadDevice(k, v []byte) error {
	row := &storepb.DeviceRow{}
	n, err := number32(k)
	err = cmp.Or(err, row.UnmarshalVT(v))
	err = cmp.Or(err, damagedIf(row.GetDevice() != n, "device %d under key %d", row.GetDevice(), n))
	err = cmp.Or(err, damagedIf(row.GetStart() > s.lastSeq, "device %d starts past seq %d", n, s.lastSeq))
	s.addDevice(row, row.GetLinked())
	return err
}

func (s *State) loadCursor(k, v []byte) error {
	var r storepb.Cursor
	n, err := number32(k)
	err = cmp.Or(err, r.UnmarshalVT(v))
	err = cmp.Or(err, damagedIf(r.GetSeq() > s.lastSeq, "cursor %d past seq %d", r.GetSeq(), s.lastSeq))
	if d := s.device(n); d != nil {
		d.cursor = max(d.cursor, r.GetSeq())
	}
	return err
}

func (s *State) loadEntry(k, v []byte) error {
	if len(k) != 8 {
		return damagedIf(true, "entry with a suffix of %d bytes", len(k))
	}
	seq := binary.BigEndian.Uint64(k)
	// Rows below the head are leftovers of a checkpoint that a crash cut short.
	if seq < s.head {
		return nil
	}
	e := &storepb.Entry{}
	if err := e.UnmarshalVT(v); err != nil {
		return err
	}
	if e.GetSeq() != seq || seq > s.lastSeq {
		return damagedIf(true, "entry %d under key %d, last seq %d", e.GetSeq(), seq, s.lastSeq)
	}
	it := s.itemOf(e)
	if n := len(s.index); n > 0 && s.index[n-1].peer == it.peer {
		it.peer = s.index[n-1].peer // a backlog keeps one copy of the name
	}
	it.acked = s.ackedByAny(it)
	s.index = append(s.index, it)
	s.count(it, 1)
	if e.GetNotifyAt() != 0 {
		s.alerts = append(s.alerts, alertOf(e))
	}
	return nil
}

// noRows stands in for the store when a user is known to have no rows.
type noRows struct{}

func (noRows) Scan(byte, []byte, []byte, func(_, _ []byte) error) error { return nil }
func (noRows) Get(byte, []byte) ([]byte, bool, error)                   { return nil, false, nil }
func (noRows) Local(string) actor.Rows                                  { return nil }
func (noRows) Any() (bool, error)                                       { return false, nil }
