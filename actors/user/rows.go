package user

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// rowCache is the user's way to the store. It holds the rows of features that have been read or
// written; see "Reading rows" in the package comment.
type rowCache struct {
	store actor.Rows // nil between calls from the host
	err   error      // of the first read that failed

	values  map[mailbox.Kind]map[string][]byte // nil for a user without such rows
	partial kindSet                            // the tables that are not wholly in memory
	// known has the keys of partial tables that have been read or written. The store may lag
	// behind them, so none is read again.
	known map[rowKey]bool
}

type rowKey struct {
	kind mailbox.Kind
	key  string
}

type kindSet [4]uint64

func (s *kindSet) has(k mailbox.Kind) bool { return s[k/64]&(1<<(k%64)) != 0 }
func (s *kindSet) add(k mailbox.Kind)      { s[k/64] |= 1 << (k % 64) }
func (s *kindSet) remove(k mailbox.Kind)   { s[k/64] &^= 1 << (k % 64) }

var errNoStore = errors.New("user: a row is not in memory, and there is no store to read")

// readable reports whether the store may be read. If not, err says why.
func (r *rowCache) readable() bool {
	if r.store == nil && r.err == nil {
		r.err = errNoStore
	}
	return r.err == nil
}

// readPerDevice reads a whole table whose keys are devices, without a scan.
func (r *rowCache) readPerDevice(kind mailbox.Kind, devices []*device) {
	if r.partial.has(kind) {
		for _, d := range devices {
			r.get(kind, devicePrefix(d.number()))
		}
		r.partial.remove(kind)
	}
}

// knows reports whether memory has the row, or knows that there is none.
func (r *rowCache) knows(kind mailbox.Kind, key string) bool {
	return !r.partial.has(kind) || r.known[rowKey{kind, key}]
}

// markKnown keeps a key from being read.
func (r *rowCache) markKnown(kind mailbox.Kind, key string) {
	if r.partial.has(kind) {
		if r.known == nil {
			r.known = map[rowKey]bool{}
		}
		r.known[rowKey{kind, key}] = true
	}
}

func (r *rowCache) keep(kind mailbox.Kind, key string, value []byte) {
	if r.values == nil {
		r.values = map[mailbox.Kind]map[string][]byte{}
	}
	if r.values[kind] == nil {
		r.values[kind] = map[string][]byte{}
	}
	r.values[kind][key] = value
}

// get returns the encoded value of a row.
func (r *rowCache) get(kind mailbox.Kind, key string) (value []byte, ok bool) {
	if !r.knows(kind, key) && r.readable() {
		r.read(kind, strings.Clone(key)) // the copy lets callers build keys on the stack
	}
	value, ok = r.values[kind][key]
	return value, ok
}

func (r *rowCache) read(kind mailbox.Kind, key string) {
	value, ok, err := r.store.Get(byte(kind), []byte(key))
	if err != nil {
		r.err = fmt.Errorf("user: read a row of kind %q: %w", rune(kind), err)
	} else if r.markKnown(kind, key); ok {
		r.keep(kind, key, bytes.Clone(value))
	}
}

// all returns a whole table.
func (r *rowCache) all(kind mailbox.Kind) map[string][]byte {
	if r.partial.has(kind) && r.readable() {
		err := r.store.Scan(byte(kind), nil, nil, func(key, value []byte) error {
			if !r.knows(kind, string(key)) {
				r.keep(kind, string(key), bytes.Clone(value))
			}
			return nil
		})
		if err != nil {
			r.err = fmt.Errorf("user: read the rows of kind %q: %w", rune(kind), err)
			return nil
		}
		r.partial.remove(kind)
	}
	return r.values[kind]
}

// remove notes that a row was deleted.
func (r *rowCache) remove(kind mailbox.Kind, key string) {
	r.markKnown(kind, key)
	if delete(r.values[kind], key); len(r.values[kind]) == 0 {
		delete(r.values, kind)
	}
}
