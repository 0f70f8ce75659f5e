package node

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/persistence/store"
)

// metaRows writes the meta group's rows to the store, and keeps a copy. Its state machine reads
// them all on the loop, when it starts from a snapshot and whenever it becomes the leader.
type metaRows struct {
	store *store.Store
	space shard.KeySpace
	rows  map[string][]byte
}

// openMetaRows takes the rows of the snapshot that has just arrived. It reads the store only at
// the node's start.
func (l *loop) openMetaRows(version uint32) (*metaRows, error) {
	space := shard.KeySpace{Group: placement.Control, Version: version}
	if m := l.arrivedMeta.Swap(nil); m != nil && m.space == space {
		return m, nil
	}
	m := &metaRows{l.store, space, map[string][]byte{}}
	return m, wrap("read the meta group's rows", l.store.Scan(prefixOf(space), nil, func(key, value []byte) bool {
		m.rows[string(key)] = bytes.Clone(value)
		return true
	}))
}

func (m *metaRows) Put(key, value []byte) {
	m.store.Put(key, value)
	m.rows[string(key)] = bytes.Clone(value)
}

func (m *metaRows) Delete(key []byte) {
	m.store.Delete(key)
	delete(m.rows, string(key))
}

func (m *metaRows) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	for _, key := range slices.Sorted(maps.Keys(m.rows)) {
		if strings.HasPrefix(key, string(prefix)) && key >= string(from) && !fn([]byte(key), m.rows[key]) {
			break
		}
	}
	return nil
}

// metaKeeper is a rowsAdapter that keeps the rows of an incoming snapshot of the meta group.
type metaKeeper struct {
	rowsAdapter
	arrived *atomic.Pointer[metaRows]
}

func (k metaKeeper) Load(s shard.KeySpace) shard.Load {
	load := k.rowsAdapter.Load(s)
	if s.Group != placement.Control {
		return load
	}
	return metaLoad{load, &metaRows{k.store, s, map[string][]byte{}}, k.arrived}
}

type metaLoad struct {
	shard.Load
	kept    *metaRows
	arrived *atomic.Pointer[metaRows]
}

func (l metaLoad) Write(ctx context.Context, rows []shard.Row) error {
	for _, r := range rows {
		l.kept.rows[string(prefixOf(l.kept.space))+string(r.Key)] = bytes.Clone(r.Value)
	}
	return l.Load.Write(ctx, rows)
}

func (l metaLoad) Sync() error {
	l.arrived.Store(l.kept)
	return l.Load.Sync()
}
