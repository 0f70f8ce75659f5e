package store

import (
	"bytes"
	"errors"
	"strings"
)

// excerptGets is the most point reads of one excerpt that the cache is given.
const excerptGets = 4096

var errOutside = errors.New("store: a worker reads outside its prefix")

// excerpt shows a worker the rows under a prefix as they were at one moment, and notes what it
// reads for the cache. It consists of shared overlays and a version of Badger. A checkpoint that is
// under way may still add to that version, but only rows that the frozen overlay hides.
type excerpt struct {
	s        *Store
	prefix   string
	overlays [2]*overlay // the live one, and the frozen one or nil
	origins  [2]*overlay // which they are shared from
	disk     *View       // nil if Badger was empty
	pager    pager

	// For Cache.fill.
	keep  bool
	epoch uint64
	gets  []excerptRow
	scans []scanResult
}

type excerptRow struct {
	key, value []byte
	exists     bool
	stored     bool // read from Badger
}

// excerpt must be called on the loop, and so must the result's release.
func (s *Store) excerpt(prefix []byte, keep bool) *excerpt {
	e := &excerpt{s: s, prefix: string(prefix), pager: pager{levels: s.tree.Levels}, keep: keep, epoch: s.cache.epoch}
	e.origins[0], e.overlays[0] = s.live, s.live.share(e.prefix)
	if s.frozen != nil {
		e.origins[1], e.overlays[1] = s.frozen.rows, s.frozen.rows.share(e.prefix)
	}
	if !s.empty {
		s.pins.Lock()
		defer s.pins.Unlock()
		ts := s.completed.ts
		s.pinned[ts]++ // which keeps the later versions too, such as those of a Load
		e.disk = &View{s: s, ts: ts, txn: s.db.NewTransactionAt(max(ts, s.newest.Load()), false)}
	}
	return e
}

func (e *excerpt) release() {
	for _, o := range e.origins {
		if o != nil {
			o.unshare(e.prefix)
		}
	}
	if e.disk != nil {
		e.disk.Close()
	}
}

func (e *excerpt) recent(key []byte) (r row, found bool) {
	if r, found = e.overlays[0].get(key); !found && e.overlays[1] != nil {
		return e.overlays[1].get(key)
	}
	return r, found
}

// Get is like Store.Get.
func (e *excerpt) Get(key []byte) (value []byte, ok bool, err error) {
	if !strings.HasPrefix(view(key), e.prefix) {
		return nil, false, errOutside
	}
	r, found := e.recent(key)
	value, ok = r.value, found && r.state != dead
	if !found && e.disk != nil {
		e.s.cfg.Metrics.workerGets.Inc()
		e.pager.beforeGet(key, e.disk.txn.ReadTs())
		if value, ok, err = e.s.getStored(e.disk.txn, key); err != nil {
			return nil, false, err
		}
	}
	if e.keep && len(e.gets) < excerptGets && len(value) <= cachedValueBytes {
		e.gets = append(e.gets, excerptRow{bytes.Clone(key), value, ok, !found && e.disk != nil})
	}
	return value, ok, nil
}

// Scan is like Store.Scan.
func (e *excerpt) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if !strings.HasPrefix(view(prefix), e.prefix) {
		return errOutside
	}
	e.keep = e.keep && e.s.cfg.Split(prefix) > 0 // a pass over many mailboxes must not displace the cache
	result := scanResult{prefix: bytes.Clone(prefix), partial: from != nil || !e.keep}
	if bytes.Compare(from, prefix) < 0 {
		from = prefix
	}
	var m merge
	if m.upper.seek(e.overlays[0], prefix, from); e.overlays[1] != nil {
		m.lower.seek(e.overlays[1], prefix, from)
	}
	if e.disk != nil {
		e.s.cfg.Metrics.workerScans.Inc()
		var err error
		if m.below, err = e.s.iterate(&e.pager, e.disk.txn.ReadTs(), prefix, from); err != nil {
			return err
		}
		defer m.below.Close()
	}
	err := e.s.scanMerged(&m, func(key, value []byte) bool {
		more := fn(key, value)
		if more && !result.partial {
			if _, recent := e.recent(key); recent {
				return result.count(key, value, more) // the cache takes these from the overlays
			}
		}
		return result.add(key, value, more)
	})
	if err == nil && !result.partial {
		e.scans = append(e.scans, result)
	}
	return err
}
