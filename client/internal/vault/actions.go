package vault

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// save runs one round, or for Save as many as it takes.
func (j *job) save() {
	m := j.m
	switch {
	case !m.active() && j.Action == Save && j.wasActive:
		j.fail(cmp.Or(m.state.Locked, errNoVault))
	case !m.active():
		j.finish(Result{})
	default:
		j.runRound(m.state.Manifest.clone(), func() {
			if j.Action == Save && !j.abandoned && (m.pending.hasUpTo(j.upTo) || m.evicted) {
				j.tries = 0
				j.begin()
			} else {
				j.finish(Result{Compared: m.compare(j.Compare)})
			}
		})
	}
}

func (j *job) create() {
	m, s := j.m, &j.m.state
	created := func() {
		for size := sizeOf(j.history); size > m.limit; j.history = j.history[1:] {
			size, s.Dropped = size-j.history[0].size(), s.Dropped+1
		}
		m.add(j.history...)
		j.finish(Result{Key: j.key.text()})
	}
	switch {
	case m.active() && bytes.Equal(s.Public, j.key.lock().Public): // the answer to the write was lost
		created()
	case m.active():
		j.runRound(s.Manifest.clone(), created)
	case s.Exists && !j.Overwrite:
		j.fail(s.Locked)
	default:
		v := &manifest{Vault: rand.Text()}
		if s.Manifest != nil { // the files that the device last saw may still be there
			v.Files = slices.Clone(s.Manifest.Files)
		}
		for id := range m.indexes {
			if !j.wrote && !slices.Contains(j.remote.Media, id) {
				m.setIndex(id, nil)
			}
		}
		j.runRound(v, created)
	}
}

func (j *job) recover() {
	m, h := j.m, j.remote.Header
	if h == nil {
		j.fail(errNoVault)
		return
	}
	m.present(false)
	if m.unlock(h); h.check() != nil {
		j.fail(h.check())
		return
	}
	data := j.key.unwrap(h.wrapped())
	v := h.open(m.self.User, data)
	if data == nil {
		j.fail(errWrongKey)
		return
	} else if v == nil {
		j.fail(errDamaged)
		return
	}
	key := &dataKey{Vault: v.Vault, Generation: v.Generation, Data: data, Wrapped: h.wrapped(), Lock: j.key.lock(), By: m.self.Device}
	// Nothing is parsed until all files are there, because a file that fails makes the job begin again.
	m.files.read(j, v.Files, func(file, []byte) {}, func() {
		m.files.readSecrets(j, v, func(secrets []byte) {
			j.awaitDevices(func() { j.restore(v, key, secrets) })
		})
	})
}

// restore is the only step of Recover that changes the device.
func (j *job) restore(v *manifest, key *dataKey, secrets []byte) {
	m := j.m
	if secrets != nil {
		_ = m.device.Restore(secrets) // the history is worth having without them, and Approved tells
	}
	r := &Recovered{Lost: v.Lost, Approved: m.device.Status().Approved}
	// A device that is not approved keeps no key: its unlinking would go unnoticed.
	if r.Approved && m.state.Keys.find(key.Wrapped) == nil {
		m.state.Rotate, m.secretsSaved = true, false
		m.accept(v.clone(), m.learn(key))
	}
	var all []*line
	for _, f := range v.Files {
		lines, ok := parseHistory(m.files.cache[f.ID])
		if all = append(all, lines...); !ok {
			r.Lost += f.Messages
		} else if m.active() && m.indexes[f.ID] == nil {
			m.setIndex(f.ID, newIndex(lines))
		}
	}
	all = m.rules(all...).apply(sorted(all))
	first := headerWithMarks(all)
	all = withReadability(all)
	r.History, r.Messages = first+string(formatHistory(all)[len(firstLine):]), len(all)
	published := func() bool { return !m.device.Status().Wait }
	j.await(deviceWait, published, func(bool) { j.finish(Result{Recovered: r}) })
}

func (j *job) delete() {
	m := j.m
	j.call(Call{Method: "DELETE", Path: path}, func(a Answer) {
		if a.Code != "" {
			m.stale = true
			j.fail(unavailable(a.Message))
			return
		}
		if v := m.state.Manifest; v != nil {
			m.files.trash = append(m.files.trash, v.uploads()...)
			m.files.emptyTrash(nil)
		} else if m.state.Exists && m.device.Status().Approved {
			m.share(shared{})
		}
		m.absent(false)
		j.finish(Result{})
	})
}

// status describes the vault. problem is why it could not be fetched just now.
func (m *Machine) status(problem *e2ee.Refusal) *Status {
	s := &Status{
		Exists: m.state.Exists, Active: m.active(), Limit: int64(m.limit), Dropped: m.state.Dropped,
		Offline: problem != nil,
	}
	if s.Exists {
		s.Pending = len(m.pending.known)
		problem = cmp.Or(problem, m.state.Locked)
	}
	if s.Active {
		v := m.state.Manifest
		for _, f := range v.Files {
			s.Messages += f.Messages
		}
		s.Size, s.Dropped, s.SavedAt, s.Problem = int64(v.size()), s.Dropped+v.Evicted+v.Lost, v.SavedAt, m.warning()
		problem = cmp.Or(problem, m.problem)
	}
	if problem != nil {
		s.Problem = problem.Message
	}
	return s
}

// warning says what is wrong with a vault that the device can open.
func (m *Machine) warning() string {
	v, lost := m.state.Manifest, m.state.Manifest.Lost
	for _, f := range v.Files {
		if m.files.failed[f.ID] != none {
			lost += f.Messages
		}
	}
	switch {
	case slices.ContainsFunc(m.state.Unshown, func(public []byte) bool { return bytes.Equal(public, m.state.Public) }):
		return "the making of the last recovery key was interrupted before you saw the key: make a new one"
	case lost > 0:
		return fmt.Sprintf("the server has lost up to %d messages of the vault, by damage or a restore: make a new recovery key on a device that has them", lost)
	case v.MediaFrom > 0:
		return "the vault is full of files, and no longer keeps those from before " + time.UnixMilli(int64(v.MediaFrom>>16)).UTC().Format(time.DateOnly)
	}
	return ""
}
