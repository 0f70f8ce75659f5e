package vault

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// Limit is the most bytes of history that a vault holds.
const Limit = 32 << 20

// The keys of the records, with the type of each value. They share a store with those of package e2ee.
const (
	prefix        = "vault/"
	keyState      = prefix + "state"    // state
	prefixPending = prefix + "pending/" // + seq: lines
	prefixIndex   = prefix + "index/"   // + media id: index
)

// state is what the device knows of the vault.
type state struct {
	// Known means that the server has said whether the vault Exists.
	Known, Exists bool
	Keys          keyring
	// Manifest is the last that the device could open, and Public the recovery key's at that time.
	Manifest *manifest
	Public   []byte
	// Locked says why the device cannot open the vault as it is now.
	Locked *e2ee.Refusal
	// Rotate means that the data key came from the server alone, so an unlinked device may have chosen it.
	Rotate bool
	// Unshown has the public keys of the recovery keys that this device made but never returned.
	Unshown [][]byte
	// Dropped counts the messages that left a full pending list.
	Dropped int
}

// writes has the records that have changed since the last flush.
type writes map[string][]byte

func (w writes) put(key string, v any) { w[key] = toJSON(v) }
func (w writes) remove(key string)     { w[key] = nil }

// Machine keeps the vault current for one device.
type Machine struct {
	// ServerTime decides what has disappeared. While it returns the zero time, nothing has.
	ServerTime func() time.Time

	self   e2ee.Address
	device Device
	now    func() time.Time
	limit  int

	// These fields mirror records.
	state   state
	changed bool // state differs from its record
	pending pending
	indexes indexes
	writes  writes

	// These fields are rebuilt after a restart.
	schedule
	jobs     []*job // the first one may be running
	results  map[string]*job
	files    files
	lastCall uint64
	calls    map[uint64]func(Answer)
	newCalls []Call
	finished bool // a request has got its result

	timers map[e2ee.Conversation][]*line // the cache of timersOf, or nil
}

// Split separates this package's records from those of package e2ee.
func Split(records []e2ee.Record) (own, others []e2ee.Record) {
	for _, r := range records {
		if strings.HasPrefix(r.Key, prefix) {
			own = append(own, r)
		} else {
			others = append(others, r)
		}
	}
	return own, others
}

// Open continues from the records of earlier flushes.
func Open(self e2ee.Address, device Device, records []e2ee.Record, now func() time.Time) (*Machine, error) {
	m := &Machine{
		self: self, device: device, now: now, ServerTime: now, limit: Limit, indexes: indexes{}, writes: writes{},
		results: map[string]*job{}, calls: map[uint64]func(Answer){},
	}
	m.pending = pending{writes: m.writes, known: map[identity]bool{}}
	m.files = files{m: m, cache: map[string][]byte{}, failed: map[string]failure{}}
	for _, r := range slices.SortedFunc(slices.Values(records), func(a, b e2ee.Record) int { return cmp.Compare(a.Key, b.Key) }) {
		var err error
		if r.Key == keyState {
			err = json.Unmarshal(r.Value, &m.state)
		} else if id, ok := strings.CutPrefix(r.Key, prefixIndex); ok {
			m.indexes[id] = &index{}
			err = json.Unmarshal(r.Value, m.indexes[id])
		} else if seq, ok := strings.CutPrefix(r.Key, prefixPending); ok {
			var e entry
			e.seq, _ = strconv.ParseUint(seq, 10, 64)
			err = json.Unmarshal(r.Value, &e.lines)
			m.pending.load(e)
		}
		if err != nil {
			return nil, fmt.Errorf("the record %q is damaged", r.Key)
		}
	}
	m.stale = !m.state.Known || m.state.Exists || len(m.state.Keys) > 0
	return m, nil
}

// FlushWith does the work that is due, and then calls the device's Flush. It returns the effects of
// both machines, and apart from them its own calls.
func (m *Machine) FlushWith(flushDevice func() e2ee.Effects) (e2ee.Effects, []Call) {
	m.exchangeKeys()
	wake := earliest(m.sweep(), m.runJobs())
	if m.changed {
		m.writes.put(keyState, m.state)
	}
	effects, calls := flushDevice(), m.newCalls
	effects.Wake, effects.Resume = earliest(effects.Wake, wake), effects.Resume || m.finished
	m.changed, m.finished, m.newCalls = false, false, nil
	if len(m.writes) > 0 {
		for _, key := range slices.Sorted(maps.Keys(m.writes)) {
			effects.Writes = append(effects.Writes, e2ee.Record{Key: key, Value: m.writes[key]})
		}
		clear(m.writes)
	}
	return effects, calls
}

// Answer passes the outcome of a Call.
func (m *Machine) Answer(id uint64, a Answer) {
	if then, ok := m.calls[id]; ok {
		delete(m.calls, id)
		then(a)
	}
}

func (m *Machine) call(c Call, then func(Answer)) {
	m.lastCall++
	c.ID, m.calls[m.lastCall] = m.lastCall, then
	m.newCalls = append(m.newCalls, c)
}

// active reports whether the device keeps the vault current.
func (m *Machine) active() bool { return m.state.Locked == nil && m.key() != nil }

// Reset makes the device forget the vault's keys, after a reset of the account key. The vault stays on the server.
func (m *Machine) Reset() {
	if len(m.state.Keys) == 0 {
		return
	}
	m.setManifest(nil)
	m.state = state{Known: m.state.Known, Exists: m.state.Exists}
	if m.state.Exists {
		m.state.Locked = errLocked
	}
	m.share(shared{}) // so that a device that is approved later does not get them
	if len(m.jobs) > 0 && m.jobs[0].running {
		clear(m.calls)
		m.jobs[0].fail(errLocked)
	}
}

// setManifest also drops the indexes of the files that have left.
func (m *Machine) setManifest(v *manifest) {
	m.state.Manifest, m.changed = v, true
	for id := range m.indexes {
		if v == nil || !slices.ContainsFunc(v.Files, func(f file) bool { return f.ID == id }) {
			m.setIndex(id, nil)
		}
	}
}

func (m *Machine) setIndex(id string, x *index) {
	m.timers = nil
	if x == nil {
		delete(m.indexes, id)
		delete(m.files.cache, id)
		m.writes.remove(prefixIndex + id)
		return
	}
	m.indexes[id] = x
	m.writes.put(prefixIndex+id, x)
}

// rules returns those of the vault and of the pending list, with any more.
func (m *Machine) rules(more ...*line) *rules {
	return newRules(slices.Concat(m.indexes.rules(), m.pending.all(), more), m.ServerTime().UnixMilli())
}
