package table

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/small"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Cache is one user's way to the store. It holds the rows of tables that have been read or written.
type Cache struct {
	Writer Writer     // set once, before the first write
	Store  actor.Rows // nil between calls from the host
	Err    error      // of the first read that failed

	tables  *held   // a list of those that have been used
	partial kindSet // the tables that are not wholly in memory
}

// Values are the encoded rows of one table, by key.
type Values = small.Map[string, []byte]

// held is what memory has of one table.
type held struct {
	next   *held
	kind   mailbox.Kind
	values Values
	// known has the keys of a partial table that have been read or written. The store may lag
	// behind them, so none is read again.
	known small.Map[string, bool]

	suffix [32]byte // space for the key of a read
}

// unused stands for a table of which memory has nothing. It is never changed.
var unused held

// find returns a table for reading.
func (r *Cache) find(kind mailbox.Kind) *held {
	for t := r.tables; t != nil; t = t.next {
		if t.kind == kind {
			return t
		}
	}
	return &unused
}

// use returns a table for changing.
func (r *Cache) use(kind mailbox.Kind) *held {
	t := r.find(kind)
	if t == &unused {
		t = &held{next: r.tables, kind: kind}
		r.tables = t
	}
	return t
}

// Writer adds the change of a row to the step in progress.
type Writer interface {
	// Put returns the encoded value.
	Put(kind mailbox.Kind, key string, value proto.Message) []byte
	Delete(kind mailbox.Kind, key string)
}

// Key names one row of a user.
type Key struct {
	Kind mailbox.Kind
	Key  string
}

type kindSet [4]uint64

func (s *kindSet) has(k mailbox.Kind) bool { return s[k/64]&(1<<(k%64)) != 0 }
func (s *kindSet) add(k mailbox.Kind)      { s[k/64] |= 1 << (k % 64) }
func (s *kindSet) remove(k mailbox.Kind)   { s[k/64] &^= 1 << (k % 64) }

var errNoStore = errors.New("user: a row is not in memory, and there is no store to read")

// Readable reports whether the store may be read. If not, Err says why.
func (r *Cache) Readable() bool {
	if r.Store == nil && r.Err == nil {
		r.Err = errNoStore
	}
	return r.Err == nil
}

// SetComplete says that memory has all rows of a kind, because each possible key has been read.
func (r *Cache) SetComplete(kind mailbox.Kind) { r.partial.remove(kind) }

// SetPartial says that the store may have rows of a kind. Any other table is taken to be empty there.
func (r *Cache) SetPartial(kind mailbox.Kind) { r.partial.add(kind) }

// IsPartial reports whether the store may have rows of a kind that memory lacks.
func (r *Cache) IsPartial(kind mailbox.Kind) bool { return r.partial.has(kind) }

// InMemory returns the rows of a kind that memory has. It reads nothing.
func (r *Cache) InMemory(kind mailbox.Kind) *Values { return &r.use(kind).values }

// Knows reports whether memory has the row, or knows that there is none.
func (r *Cache) Knows(kind mailbox.Kind, key string) bool {
	return !r.partial.has(kind) || r.find(kind).known.Get(key)
}

// markKnown keeps a key from being read.
func (r *Cache) markKnown(kind mailbox.Kind, key string) {
	if r.partial.has(kind) {
		r.use(kind).known.Set(key, true)
	}
}

// Keep puts an encoded row into memory only.
func (r *Cache) Keep(kind mailbox.Kind, key string, value []byte) {
	r.use(kind).values.Set(key, value)
}

// Get returns the encoded value of a row.
func (r *Cache) Get(kind mailbox.Kind, key string) (value []byte, ok bool) {
	if !r.Knows(kind, key) && r.Readable() {
		r.read(kind, strings.Clone(key)) // the copy lets callers build keys on the stack
	}
	return r.find(kind).values.Lookup(key)
}

func (r *Cache) read(kind mailbox.Kind, key string) {
	t := r.use(kind)
	value, ok, err := r.Store.Get(byte(kind), append(t.suffix[:0], key...))
	if err != nil {
		r.Err = fmt.Errorf("user: read a row of kind %q: %w", rune(kind), err)
	} else if r.markKnown(kind, key); ok {
		r.Keep(kind, key, bytes.Clone(value))
	}
}

// All returns a whole table, which the caller must not change.
func (r *Cache) All(kind mailbox.Kind) *Values {
	if r.partial.has(kind) && r.Readable() {
		err := r.Store.Scan(byte(kind), nil, nil, func(key, value []byte) error {
			if !r.Knows(kind, string(key)) {
				r.Keep(kind, string(key), bytes.Clone(value))
			}
			return nil
		})
		if err != nil {
			r.Err = fmt.Errorf("user: read the rows of kind %q: %w", rune(kind), err)
			return &unused.values
		}
		r.partial.remove(kind)
	}
	return &r.find(kind).values
}

// remove notes that a row was deleted.
func (r *Cache) remove(kind mailbox.Kind, key string) {
	r.markKnown(kind, key)
	r.use(kind).values.Delete(key)
}
