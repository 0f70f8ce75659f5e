package mailbox

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Writer takes the rows that a mutation writes, each with its absolute value.
// Keys and values are valid during the call only: a row that kept the batch it
// came in would keep a megabyte for thirty bytes.
type Writer interface {
	Put(key, value []byte)
	// PutNew is a Put of a key that no log entry before this one ever wrote.
	PutNew(key, value []byte)
	Delete(key []byte)
}

const (
	// maxTrim is far more steps than one mutation trims: limits.OutboxSteps may
	// wait for confirmation at once.
	maxTrim = 8 * limits.OutboxSteps
	// maxRowKey is more than the kind and the suffix of any row take.
	maxRowKey = 4 * limits.UserID
	// ownBase is the length of what the keys of a shard's own rows share.
	ownBase = 9
)

// Batch is an encoded storepb.Batch that was checked: it can be expanded.
type Batch struct {
	Term, Now uint64
	data      []byte
}

// ReadBatch checks a batch as it stands in the log, and all that is in it.
// It keeps data.
func ReadBatch(data []byte) (Batch, error) {
	if err := shapeBatch.check(data); err != nil {
		return Batch{}, fmt.Errorf("mailbox: %w", err)
	}
	b := Batch{data: data}
	f := fields{message: data}
	for f.next() {
		switch f.num {
		case batchTerm:
			b.Term = f.n
		case batchNow:
			b.Now = f.n
		case batchMutations:
			if err := open(f.body()).validate(); err != nil {
				return Batch{}, err
			}
		}
	}
	return b, nil
}

// OwnBatch is ReadBatch without the checks and without Now. It is for a batch that this
// node built from mutations that passed ReadMutation.
func OwnBatch(term uint64, data []byte) Batch { return Batch{Term: term, data: data} }

// Mutations of the batch, in order.
func (b Batch) Mutations() iter.Seq[Mutation] {
	return func(yield func(Mutation) bool) {
		f := fields{message: b.data}
		for f.next() {
			if f.num == batchMutations && !yield(open(f.body())) {
				return
			}
		}
	}
}

// Mutation is an encoded storepb.Mutation that was checked.
type Mutation struct {
	data, user []byte
	kind       byte // the number of the field op
	op         []byte
}

// ReadMutation checks one mutation. A mutation that passes can be expanded, so a node that
// proposes only those never stops on its own log.
func ReadMutation(data []byte) (Mutation, error) {
	if err := shapeMutation.check(data); err != nil {
		return Mutation{}, fmt.Errorf("mailbox: %w", err)
	}
	m := open(data)
	return m, m.validate()
}

// open a mutation whose shape was checked.
func open(data []byte) Mutation {
	m := Mutation{data: data}
	f := fields{message: data}
	for f.next() {
		if f.num == mutationUser {
			m.user = f.body()
		} else {
			m.kind, m.op = f.num, f.body()
		}
	}
	return m
}

// Bytes of the mutation, encoded.
func (m Mutation) Bytes() []byte { return m.data }

// validate refuses a well-formed mutation that no actor can have produced.
func (m Mutation) validate() error {
	if m.kind >= mutationOutboxPut && len(m.user) > 0 {
		return errors.New("mailbox: mutation of a shard's own rows that names a user")
	}
	switch m.kind {
	case 0:
		return errors.New("mailbox: mutation of no kind; was it written by a newer version?")
	case mutationRow:
		if n := len(partOf(m.op, rowKey)); n == 0 || n > maxRowKey {
			return fmt.Errorf("mailbox: row with a key of %d bytes", n)
		}
	case mutationOutboxTrim:
		if first, last := numberOf(m.op, trimFirst), numberOf(m.op, trimLast); last < first || last-first >= maxTrim {
			return fmt.Errorf("mailbox: trim of steps %d to %d", first, last)
		}
	}
	return nil
}

// Expander writes the rows of mutations. It keeps the memory that it builds
// keys in; one goroutine uses it.
type Expander struct {
	space Space
	w     Writer
	key   []byte
	base  int    // of key: what all rows of the user share
	value []byte // of the few rows that are no field of a mutation
}

// NewExpander makes one for a space.
func NewExpander(space Space) *Expander { return &Expander{space: space} }

// Expand writes the rows of one mutation into w. It reads nothing, so that replaying
// a log over rows that are partly ahead of it ends in the same rows.
func (x *Expander) Expand(m Mutation, w Writer) {
	x.w = w
	x.of(m.user)
	switch m.kind {
	case mutationAccept:
		x.accept(m.op)
	case mutationAppend:
		x.append(m.op)
	case mutationProgress:
		x.progress(m.op)
	case mutationRow:
		x.row(m.op)
	case mutationOutboxPut:
		x.outboxPut(m.op)
	case mutationOutboxTrim:
		x.outboxTrim(m.op)
	case mutationInboxMark:
		x.w.Put(x.u32(Inbox, numberOf(m.op, markShard)), m.op)
	}
}

// of begins the keys of a user's rows.
func (x *Expander) of(user []byte) {
	x.key = binary.BigEndian.AppendUint32(x.key[:0], x.space.Shard)
	x.key = binary.BigEndian.AppendUint32(x.key, x.space.Version)
	x.key = append(append(x.key, byte(len(user))), user...)
	x.base = len(x.key)
}

// Keys, each valid until the next.

func (x *Expander) bare(kind Kind) []byte {
	x.key = append(x.key[:x.base], byte(kind))
	return x.key
}

func (x *Expander) u32(kind Kind, n uint64) []byte {
	x.key = binary.BigEndian.AppendUint32(x.bare(kind), uint32(n))
	return x.key
}

func (x *Expander) u64(kind Kind, n uint64) []byte {
	x.key = binary.BigEndian.AppendUint64(x.bare(kind), n)
	return x.key
}

func (x *Expander) peer(kind Kind, peer []byte) []byte {
	x.key = append(append(x.bare(kind), byte(len(peer))), peer...)
	return x.key
}

func (x *Expander) device(kind Kind, peer []byte, device uint64) []byte {
	x.key = binary.BigEndian.AppendUint32(x.peer(kind, peer), uint32(device))
	return x.key
}

func (x *Expander) step(shard, number uint64) []byte {
	x.key = binary.BigEndian.AppendUint64(x.u32(Outbox, shard), number)
	return x.key
}

// accept is an encoded storepb.Accept, taken apart.
type accept struct {
	peer, sender, results, entry, mailbox []byte
	device                                uint64
}

func openAccept(b []byte) (a accept) {
	f := fields{message: b}
	for f.next() {
		switch f.num {
		case acceptPeer:
			a.peer = f.body()
		case acceptDevice:
			a.device = f.n
		case acceptSender:
			a.sender = f.body()
		case acceptResults:
			a.results = f.body()
		case acceptEntry:
			a.entry = f.body()
		case acceptMailbox:
			a.mailbox = f.body()
		}
	}
	return a
}

func (a *accept) resultRow() byte { return ResultRow(numberOf(a.sender, senderAccepted)) }

func (x *Expander) accept(b []byte) {
	a := openAccept(b)
	x.w.Put(x.device(Sender, a.peer, a.device), a.sender)
	x.key = append(x.device(Result, a.peer, a.device), a.resultRow())
	x.w.Put(x.key, a.results)
	x.w.Put(x.bare(Mailbox), a.mailbox)
	if a.entry != nil {
		x.entry(a.entry)
	}
}

func (x *Expander) entry(e []byte) { x.w.PutNew(x.u64(Entry, numberOf(e, entrySeq)), e) }

func (x *Expander) append(b []byte) {
	var entry, receipt, mailbox []byte
	f := fields{message: b}
	for f.next() {
		switch f.num {
		case appendEntry:
			entry = f.body()
		case appendReplaces:
			if f.n != 0 {
				x.w.Delete(x.u64(Entry, f.n))
			}
		case appendReceiptRow:
			receipt = f.body()
		case appendMailbox:
			mailbox = f.body()
		}
	}
	x.entry(entry)
	if mailbox != nil { // see Coalesce
		x.w.Put(x.bare(Mailbox), mailbox)
	}
	if receipt != nil {
		r := partOf(receipt, receiptRowReceipt)
		x.key = append(x.peer(Receipt, partOf(r, receiptPeer)), partOf(r, receiptBy)...)
		x.w.Put(x.key, receipt)
	}
}

func (x *Expander) progress(b []byte) {
	f := fields{message: b}
	for f.next() {
		switch f.num {
		case progressCursors:
			x.w.Put(x.u32(Cursor, numberOf(f.body(), cursorDevice)), f.body())
		case progressHead:
			if f.n != 0 {
				x.value = binary.AppendUvarint(append(x.value[:0], headHead<<3|wireNumber), f.n)
				x.w.Put(x.bare(Head), x.value)
			}
		case progressDeleted:
			for list := f.body(); len(list) > 0; {
				seq, size := binary.Uvarint(list)
				list = list[size:]
				x.w.Delete(x.u64(Entry, seq))
			}
		case progressMailbox:
			x.w.Put(x.bare(Mailbox), f.body())
		case progressWatermarks:
			x.w.Put(x.peer(Watermark, partOf(f.body(), watermarkPeer)), f.body())
		}
	}
}

func (x *Expander) row(b []byte) {
	var value []byte
	f := fields{message: b}
	for f.next() {
		switch f.num {
		case rowKey:
			x.key = append(x.key[:x.base], f.body()...)
		case rowValue:
			value = f.body()
		}
	}
	switch {
	case value == nil:
		x.w.Delete(x.key)
	case x.base == ownBase && Kind(x.key[x.base]) == Job:
		x.w.PutNew(x.key, value) // most jobs end before the next checkpoint, and then never reach the disk
	default:
		x.w.Put(x.key, value)
	}
}

func (x *Expander) outboxPut(b []byte) {
	shard, number := numberOf(b, putShard), numberOf(b, putNumber)
	x.w.PutNew(x.step(shard, number), partOf(b, putStep))
	x.value = x.value[:0]
	if shard != 0 {
		x.value = binary.AppendUvarint(append(x.value, markShard<<3|wireNumber), shard)
	}
	if number != 0 {
		x.value = binary.AppendUvarint(append(x.value, markNumber<<3|wireNumber), number)
	}
	x.w.Put(x.u32(OutboxNumber, shard), x.value)
}

func (x *Expander) outboxTrim(b []byte) {
	shard, first, last := numberOf(b, trimShard), numberOf(b, trimFirst), numberOf(b, trimLast)
	for i := range last - first + 1 {
		x.w.Delete(x.step(shard, first+i))
	}
}

// OutboxKey of one step to a shard.
func OutboxKey(space Space, to uint32, number uint64) []byte {
	return space.Key("", Outbox, append(U32(to), U64(number)...)...)
}

// RowOf makes the mutation that writes one row of a user; a nil value deletes it.
func RowOf(user string, kind Kind, suffix []byte, value proto.Message) (*storepb.Mutation, error) {
	if value == nil {
		return new(RowMutation).Set(user, kind, suffix, nil), nil
	}
	data, err := proto.MarshalOptions{}.MarshalAppend([]byte{}, value) // not nil, even if it is empty
	if err != nil {
		return nil, fmt.Errorf("mailbox: encode row: %w", err)
	}
	return new(RowMutation).Set(user, kind, suffix, data), nil
}

// RowMutation holds the mutation of one row in one allocation.
type RowMutation struct {
	mutation storepb.Mutation
	op       storepb.Mutation_Row
	row      storepb.Row
	key      [40]byte
}

// Set is like RowOf for an encoded value. The result is valid until the next Set.
func (m *RowMutation) Set(user string, kind Kind, suffix, value []byte) *storepb.Mutation {
	m.mutation.User, m.mutation.Op, m.op.Row = user, &m.op, &m.row
	m.row.Key, m.row.Value = append(append(m.key[:0], byte(kind)), suffix...), value
	return &m.mutation
}
