package vault

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// fileBytes is the size of a full history file. No file is merged once it is half full, so a vault
	// has fewer than 140, which its header has room for.
	fileBytes = 512 << 10
	// A file up to this size joins every upload, which costs no more of the quota for it.
	smallBytes = 32 << 10
	// batchBytes is how much of the pending list a round takes. The server needs time for each new media id.
	batchBytes = 1 << 20
	// Larger secrets get a file.
	inlineSecrets = 16 << 10
	// mostMedia is the server's limit on the ids of a vault.
	mostMedia = 16384
)

// round makes the next version of the vault.
type round struct {
	j    *job
	m    *Machine
	next *manifest
	done func()

	batch []*line // from the pending list
	upTo  uint64
	rules *rules
	// loaded has the files that may have to be rewritten.
	loaded  map[string][]*line
	written indexes
	secrets uint64 // their version
	changed bool   // the manifest must be written, even if no file is
}

// runRound saves a batch of the pending list and whatever else is due, starting from the manifest next.
func (j *job) runRound(next *manifest, done func()) {
	m := j.m
	r := &round{j: j, m: m, next: next, done: done, loaded: map[string][]*line{}, written: indexes{}, changed: m.repair || j.Action == Create}
	j.awaitDevices(func() {
		if !m.device.Status().Approved {
			j.fail(errNotApproved)
			return
		}
		unknown := slices.DeleteFunc(slices.Clone(next.Files), func(f file) bool { return m.indexes[f.ID] != nil })
		m.files.read(j, unknown, func(f file, plain []byte) {
			lines, _ := parseHistory(plain)
			if m.setIndex(f.ID, newIndex(lines)); len(plain) > cachedBytes {
				delete(m.files.cache, f.ID)
			}
		}, r.plan)
	})
}

// plan takes the batch, and loads the files that its rules or the clock may change.
func (r *round) plan() {
	m := r.m
	r.dropMissing()
	batch, upTo := m.pending.first(batchBytes)
	r.upTo, r.rules = upTo, m.rules()
	var tests []func(*index) bool
	for _, l := range batch {
		if l.isRule() {
			tests = append(tests, concerns(l))
		}
	}
	r.batch = r.fresh(batch)
	r.load(func(f file, x *index) bool {
		return f.Expires != 0 && f.Expires <= r.rules.now || slices.ContainsFunc(tests, func(test func(*index) bool) bool { return x == nil || test(x) })
	}, r.loadAmendments)
}

// dropMissing removes the files that the server has lost. Their rules stay.
func (r *round) dropMissing() {
	m := r.m
	r.next.Files = slices.DeleteFunc(r.next.Files, func(f file) bool {
		if m.files.failed[f.ID] != missing {
			return false
		}
		if x := m.indexes[f.ID]; x != nil {
			m.add(x.Rules...)
		}
		r.next.Lost, r.changed = r.next.Lost+f.Messages, true
		return true
	})
}

// fresh returns the lines that the vault lacks. Like an app, it ignores an edit or a reaction whose
// target is unknown, because the target may have disappeared.
func (r *round) fresh(batch []*line) []*line {
	readable := indexes{}
	for _, f := range r.next.Files {
		if x := r.m.indexes[f.ID]; x != nil && r.m.files.failed[f.ID] == none {
			readable[f.ID] = x
		}
	}
	waiting := map[target]bool{} // for each target, whether the pending list has it
	for _, l := range batch {
		if l.role == edit || l.role == reaction {
			waiting[l.target()] = false
		}
	}
	if len(waiting) > 0 {
		for id := range r.m.pending.known {
			if _, ok := waiting[id.target]; ok {
				waiting[id.target] = true
			}
		}
	}
	return slices.DeleteFunc(batch, func(l *line) bool {
		orphan := (l.role == edit || l.role == reaction) && len(readable) == len(r.next.Files) && !waiting[l.target()] && !readable.has(markTarget(l.target()))
		return orphan || readable.has(markLine(l.identity()))
	})
}

// load adds the wanted files to loaded. One that cannot be read is marked as due, for a device that can.
func (r *round) load(wanted func(file, *index) bool, then func()) {
	var files []file
	for i, f := range r.next.Files {
		if _, ok := r.loaded[f.ID]; ok || !wanted(f, r.m.indexes[f.ID]) {
			continue
		}
		if files = append(files, f); r.m.files.failed[f.ID] != none && f.Expires != 1 {
			r.next.Files[i].Expires, r.changed = 1, true
		}
	}
	r.m.files.read(r.j, files, func(f file, plain []byte) { r.loaded[f.ID], _ = parseHistory(plain) }, then)
}

// loadAmendments loads the files with the edits and reactions of the messages that leave.
func (r *round) loadAmendments() {
	r.rules.apply(slices.Concat(append(slices.Collect(maps.Values(r.loaded)), r.batch)...))
	var marks []mark
	for t := range r.rules.touched {
		marks = append(marks, markAmended(t))
	}
	r.load(func(_ file, x *index) bool { return x != nil && slices.ContainsFunc(marks, x.has) }, r.merge)
}

// merge takes the files that change out of the manifest, with the small files that should join them.
// A file joins only if it is at most twice the size of the rest, so each line is rewritten few times.
func (r *round) merge() {
	var all []*line
	leaving := map[string]bool{}
	for i, f := range r.next.Files {
		lines, ok := r.loaded[f.ID]
		if kept := r.rules.apply(lines); !slices.Equal(kept, lines) {
			all, leaving[f.ID] = append(all, kept...), true
		} else if expires := r.rules.expires(lines...); ok && expires != f.Expires {
			r.next.Files[i].Expires, r.changed = expires, true
		}
	}
	all = append(all, r.rules.apply(r.batch)...)

	size, joining := sizeOf(all), map[string]bool{}
	for _, f := range slices.SortedFunc(slices.Values(r.next.Files), func(a, b file) int { return a.Size - b.Size }) {
		if size > 0 && f.Size < fileBytes/2 && f.Size <= max(smallBytes, 2*size) && !leaving[f.ID] && r.m.files.failed[f.ID] == none {
			size, joining[f.ID] = size+f.Size, true
		}
	}
	r.load(func(f file, _ *index) bool { return joining[f.ID] }, func() {
		r.next.Files = slices.DeleteFunc(r.next.Files, func(f file) bool {
			if joining[f.ID] {
				all = append(all, r.loaded[f.ID]...)
			}
			if leaving[f.ID] || joining[f.ID] {
				r.changed = true
				r.countEvicted(r.loaded[f.ID])
			}
			return leaving[f.ID] || joining[f.ID]
		})
		r.upload(split(r.rules.apply(sorted(all)), fileBytes))
	})
}

func (r *round) countEvicted(lines []*line) {
	for _, l := range lines {
		if l.role == ordinary && r.rules.isCleared(l) && r.rules.cleared[l.Conversation].role == forgetOldest {
			r.next.Evicted++
		}
	}
}

// upload writes the history files and the secrets.
func (r *round) upload(runs [][]*line) {
	m := r.m
	var texts [][]byte
	var sizes []int
	for _, run := range runs {
		texts, sizes = append(texts, formatHistory(run)), append(sizes, sizeOf(run))
	}
	if r.j.ticket == "" && m.pending.size < fileBytes {
		r.next.PaidUntil = pay(r.next.PaidUntil, m.now(), sizes)
	}
	r.withSecrets(func(secrets []byte) {
		if len(secrets) > inlineSecrets {
			texts = append(texts, secrets)
		} else if secrets != nil {
			r.next.Secrets, r.next.SecretsFile = secrets, nil
		}
		m.files.write(r.j, texts, nil, func(files []file) {
			for i, f := range files {
				if i == len(runs) {
					r.next.Secrets, r.next.SecretsFile = nil, &f
					break
				}
				f.Messages, f.Expires = countMessages(runs[i]), r.rules.expires(runs[i]...)
				r.next.Files, r.written[f.ID] = append(r.next.Files, f), newIndex(runs[i])
			}
			r.changed = r.changed || len(files) > 0 || secrets != nil
			r.j.awaitDevices(r.chooseKey)
		})
	})
}

// withSecrets passes on the secrets to store, or nil if the vault has them.
func (r *round) withSecrets(then func([]byte)) {
	m := r.m
	if r.secrets = m.secretsVersion; !m.secretsChanged() && r.j.Action != Create {
		then(nil)
		return
	}
	m.files.readSecrets(r.j, r.next, func(stored []byte) {
		r.secrets = m.device.SecretsVersion()
		secrets := m.device.Secrets(stored)
		if bytes.Equal(secrets, stored) {
			secrets = nil
		}
		then(secrets)
	})
}

func (r *round) chooseKey() {
	j, m := r.j, r.m
	devices, _ := m.devices()
	key := m.key()
	switch {
	case j.abandoned && j.Action == Create:
		j.finish(Result{})
		return
	case j.Action == Create:
		key = m.newKey(r.next, j.key.lock(), devices)
		if j.Key == "" {
			m.state.Unshown = append(m.state.Unshown[max(0, len(m.state.Unshown)-keysKept):], key.Lock.Public)
		}
		if len(j.history) > 0 {
			r.next.Lost = 0
		}
	case m.mustRotate(devices):
		key, m.rotatedAt = m.newKey(r.next, key.Lock, devices), m.now()
	case !r.changed && subset(devices, r.next.Holders):
		if v := m.files.replacing; v == nil || *v != j.remote.Version {
			m.files.emptyTrash(r.next.uploads())
		}
		r.commit()
		return
	}
	key.hold(devices)
	r.next.Serial, r.next.Generation, r.next.Holders, r.next.SavedAt = r.next.Serial+1, key.Generation, slices.Clone(key.Holders), m.bestTime().UnixMilli()
	r.put(key, mostMedia)
}

// put replaces the vault. If its files are too large for the server, it lists fewer.
func (r *round) put(key *dataKey, most int) {
	j, m := r.j, r.m
	own := r.next.uploads()
	media := r.media(most - len(own))
	body := remote{Header: newHeader(m.self.User, key, r.next), Media: slices.Concat([]string{}, own, media), Version: j.remote.Version}
	m.files.replacing = &body.Version
	j.call(Call{Method: "PUT", Path: path, Body: string(toJSON(body))}, func(a Answer) {
		switch {
		case a.Code == "":
			if old := m.state.Manifest; old != nil {
				m.files.trash = append(m.files.trash, old.uploads()...)
			}
			m.files.emptyTrash(own)
			m.present(false)
			m.accept(r.next, m.learn(key))
			m.state.Rotate = false
			r.commit()
		case a.Reason == "vault_full" && len(media) > 0:
			r.put(key, len(own)+len(media)*7/8)
		case slices.Contains([]string{"rate_limited", "payload_too_large", "invalid_argument", "permission_denied"}, a.Code):
			j.fail(unavailable(a.Message))
		default: // even a conflict can be the answer to a repetition of this write
			j.wrote = true
			j.retry(unavailable(a.Message))
		}
	})
}

// media returns the newest files of the vault's messages, and moves MediaFrom past those that do not fit.
func (r *round) media(most int) (ids []string) {
	var all []attachment
	complete := true
	for _, f := range r.next.Files {
		if x := cmp.Or(r.written[f.ID], r.m.indexes[f.ID]); x != nil {
			all = append(all, x.Media...)
		} else {
			complete = false
		}
	}
	slices.SortFunc(all, func(a, b attachment) int { return cmp.Compare(b.Time, a.Time) })
	listed := map[string]bool{}
	for _, a := range all {
		if listed[a.ID] || uint64(a.Time) < r.next.MediaFrom {
			continue
		}
		if len(ids) >= most {
			r.next.MediaFrom = uint64(a.Time) + 1
			break
		}
		ids, listed[a.ID] = append(ids, a.ID), true
	}
	for _, id := range r.j.remote.Media { // an unreadable file may point to any of them
		if !complete && !listed[id] && len(ids) < most && r.loaded[id] == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// commit runs once the server has everything of this round.
func (r *round) commit() {
	m := r.m
	for id, x := range r.written {
		m.setIndex(id, x)
	}
	m.pending.removeUpTo(r.upTo)
	m.secretsSaved, m.secretsVersion, m.dirtyAt = true, r.secrets, time.Time{}
	m.evicted = false
	if excess := r.next.size() - m.limit; excess > 0 {
		m.add(m.indexes.evict(excess+m.limit/32, m.rules())...)
		m.evicted = slices.ContainsFunc(m.pending.all(), func(l *line) bool { return l.role == forgetOldest })
	}
	r.done()
}
