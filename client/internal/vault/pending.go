package vault

import (
	"fmt"
	"slices"
)

const (
	// pendingBytes has room for a whole imported history, and for what arrives during its upload.
	pendingBytes = Limit + Limit/2
	// entryBytes is the most that one record of the pending list holds.
	entryBytes = 256 << 10
)

// entry is one record of the pending list.
type entry struct {
	seq   uint64
	lines lines
}

// pending is the durable list of the lines that the vault may lack, in the order of their arrival.
type pending struct {
	writes  writes
	entries []entry
	known   map[identity]bool
	size    int
	last    uint64 // the highest seq so far
}

func pendingKey(seq uint64) string { return fmt.Sprintf("%s%020d", prefixPending, seq) }

func (p *pending) load(e entry) {
	p.entries, p.size, p.last = append(p.entries, e), p.size+sizeOf(e.lines), e.seq
	for _, l := range e.lines {
		p.known[l.identity()] = true
	}
}

// add appends the lines that are new. If the list is full, the oldest messages leave; add counts them.
func (p *pending) add(all []*line) (dropped int) {
	all = slices.DeleteFunc(slices.Clone(all), func(l *line) bool { return l == nil || p.known[l.identity()] })
	for _, run := range split(all, entryBytes) {
		p.load(entry{p.last + 1, run})
		p.writes[pendingKey(p.last)] = lines(run).array()
	}
	for p.size > pendingBytes {
		i := max(0, slices.IndexFunc(p.entries, func(e entry) bool { return !slices.ContainsFunc(e.lines, (*line).isRule) }))
		dropped += countMessages(p.entries[i].lines)
		p.unload(p.entries[i])
		p.entries = slices.Delete(p.entries, i, i+1)
	}
	return dropped
}

func (p *pending) unload(e entry) {
	p.size -= sizeOf(e.lines)
	p.writes.remove(pendingKey(e.seq))
	for _, l := range e.lines {
		delete(p.known, l.identity())
	}
}

// first returns the oldest entries that have about this many bytes, and the seq of the last.
func (p *pending) first(size int) (all []*line, upTo uint64) {
	for _, e := range p.entries {
		if size <= 0 {
			break
		}
		all, upTo, size = append(all, e.lines...), e.seq, size-sizeOf(e.lines)
	}
	return all, upTo
}

func (p *pending) all() []*line {
	all, _ := p.first(p.size)
	return all
}

func (p *pending) hasUpTo(seq uint64) bool { return len(p.entries) > 0 && p.entries[0].seq <= seq }

func (p *pending) removeUpTo(seq uint64) {
	for p.hasUpTo(seq) {
		p.unload(p.entries[0])
		p.entries[0], p.entries = entry{}, p.entries[1:]
	}
}

// prune applies the rules, so that a device that cannot save does not keep what was deleted.
func (p *pending) prune(r *rules) {
	entries := p.entries
	for i, e := range entries {
		if kept := r.apply(e.lines); !slices.Equal(kept, e.lines) {
			p.unload(e)
			if entries[i].lines = kept; len(kept) > 0 {
				p.writes[pendingKey(e.seq)] = entries[i].lines.array()
			}
		}
	}
	last := p.last
	p.entries, p.size = nil, 0
	for _, e := range entries {
		if len(e.lines) > 0 {
			p.load(e)
		}
	}
	p.last = last
}
