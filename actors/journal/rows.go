package journal

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Kinds of rows. A number's bits are inverted, so that a scan begins with the newest record.
const (
	recordRow   mailbox.Kind = '7' // number 8: JournalRecord
	resolvedRow mailbox.Kind = '8' // number 8: JournalRecord
	headRow     mailbox.Kind = 'H' // no suffix: JournalHead
	keyRow      mailbox.Kind = 'K' // key: JournalIndex
	ownerRow    mailbox.Kind = 'O' // owner: JournalIndex
)

type rowKey struct {
	kind   mailbox.Kind
	suffix string
}

func recordKey(number uint64, resolved bool) rowKey {
	if resolved {
		return rowKey{resolvedRow, string(mailbox.U64(^number))}
	}
	return rowKey{recordRow, string(mailbox.U64(^number))}
}

func keyOf(r *storepb.JournalRecord) rowKey { return recordKey(r.GetNumber(), r.GetResolved() != 0) }

// rows reads and writes a journal's rows. It remembers each write until the store has it.
type rows struct {
	id      string
	written map[rowKey]*write

	// Of the current step.
	ctx actor.Context
	out actor.Output
}

type write struct {
	value proto.Message // nil for a deletion
	batch uint64        // 0 until a later step learns it
}

func (s *rows) begin(ctx actor.Context) {
	if ctx.Joined != s.ctx.Joined || ctx.Settled != s.ctx.Settled { // a tick shares its context with the next input
		for k, w := range s.written {
			if w.batch = cmp.Or(w.batch, ctx.Joined); w.batch <= ctx.Settled {
				delete(s.written, k)
			}
		}
	}
	s.ctx, s.out = ctx, actor.Output{}
}

func (s *rows) end() actor.Output {
	s.ctx.Rows = nil
	if s.out.Err != nil {
		return actor.Output{Err: s.out.Err}
	}
	return s.out
}

func (s *rows) effect(e actor.Effect) { s.out.Effects = append(s.out.Effects, e) }

// put writes one row, or deletes it if value is nil.
func (s *rows) put(k rowKey, value proto.Message) {
	m, err := mailbox.RowOf(s.id, k.kind, []byte(k.suffix), value)
	s.out.Mutations, s.out.Err = append(s.out.Mutations, m), cmp.Or(s.out.Err, err)
	s.written[k] = &write{value: value}
}

func (s *rows) get(k rowKey, into proto.Message) (found bool) {
	if w := s.written[k]; w != nil {
		if w.value != nil {
			proto.Merge(into, w.value)
		}
		return w.value != nil
	}
	data, found, err := s.ctx.Rows.Get(byte(k.kind), []byte(k.suffix))
	s.out.Err = cmp.Or(s.out.Err, err, proto.Unmarshal(data, into))
	return found
}

func (s *rows) index(k rowKey) *storepb.JournalIndex {
	row := &storepb.JournalIndex{}
	s.get(k, row)
	return row
}

// record returns the record with a number, or nil.
func (s *rows) record(number uint64) *storepb.JournalRecord {
	if r := new(storepb.JournalRecord); number != 0 && (s.get(recordKey(number, false), r) || s.get(recordKey(number, true), r)) {
		return r
	}
	return nil
}

// find returns the last record with a key, or nil.
func (s *rows) find(key string) *storepb.JournalRecord {
	return s.record(s.index(rowKey{keyRow, key}).GetNumber())
}

type pageQuery struct {
	request uint64
	list    *nodepb.JournalRequest_List
	era     actor.Era
}

func (q pageQuery) Run(stored actor.Rows) (proto.Message, error) {
	page, bytes := &nodepb.JournalPage{Era: uint32(q.era)}, 0
	from := recordKey(q.list.GetBefore()-1, q.list.GetResolved()) // 0 wraps to the highest number
	err := stored.Scan(byte(from.kind), nil, []byte(from.suffix), func(_, value []byte) error {
		if page.More = len(page.GetRecords()) >= int(q.list.GetLimit()) || bytes >= limits.PageBytes; page.GetMore() {
			return actor.SkipRest
		}
		r := &storepb.JournalRecord{}
		page.Records, bytes = append(page.Records, r), bytes+len(value)
		return r.UnmarshalVT(value)
	})
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_Journal{Journal: page}}, err
}

// EachRecord visits a journal's records that are not resolved.
func EachRecord(stored actor.Rows, visit func(*storepb.JournalRecord) error) error {
	return stored.Scan(byte(recordRow), nil, nil, func(_, value []byte) error {
		r := &storepb.JournalRecord{}
		if err := r.UnmarshalVT(value); err != nil {
			return err
		}
		return visit(r)
	})
}
