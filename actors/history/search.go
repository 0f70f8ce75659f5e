package history

import (
	"strings"
	"unicode/utf8"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/words"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// search reads a bounded part of a conversation, newest first.
func (r *reader) search(t *thread, m *nodepb.ReadHistory) *nodepb.SearchResult {
	from, effort := m.GetBefore().GetPosition(), int(m.GetSearch().GetEffort())
	if from == 0 {
		from = r.firstAfter(t, m.GetSearch().GetLatest())
	}
	found, channel := &nodepb.SearchResult{}, false
	b := &budget{Rows: effort, Bytes: effort * limits.SearchUnit}
	next := r.backward(t, from, b, func(rec *Record) bool {
		if e := rec.Current(); words.Match(textOf(e.GetMessage()), m.GetSearch().GetWords()) {
			found.Hits = append(found.Hits, &nodepb.SearchHit{Time: t.timeOf(rec), Position: rec.Position, Entry: e})
		}
		channel = rec.GetEntry().GetPost() != nil
		return !channel && len(found.GetHits()) < int(m.GetLimit())
	})
	if rec := r.record(t, next); rec != nil && !channel {
		found.Reached = &nodepb.SearchHit{Time: t.timeOf(rec), Position: next}
	}
	found.Effort = uint32(effort - min(b.Rows, b.Bytes/limits.SearchUnit))
	return found
}

// textOf returns what a search sees of a message, which may be nil.
func textOf(m *storepb.Message) string {
	if m.GetKind() <= uint32(clientpb.Kind_TEXT) && utf8.Valid(m.GetPayload()) {
		return string(m.GetPayload())
	}
	content := readableOf(m)
	return content.Media.Name + " " + content.Media.Caption + " " + content.Custom.Text
}

func (t *thread) isGroup() bool { return strings.HasPrefix(t.name, ident.GroupPrefix) }

// DirectTime returns the time at which a direct message sorts.
func DirectTime(position uint64) uint64 { return position >> 1 }

// timeOf never falls as positions rise.
func (t *thread) timeOf(rec *Record) uint64 {
	if t.isGroup() {
		return rec.Time()
	}
	return DirectTime(rec.Position)
}

// firstAfter returns a position below which exactly the records up to a time lie.
func (r *reader) firstAfter(t *thread, latest uint64) uint64 {
	if !t.isGroup() {
		return (min(latest, DirectTime(t.newest())) + 1) << 1
	}
	low, high := max(1, t.GetFirst()), t.newest()+1
	for probe := high - 1; low < high; probe = low + (high-low)/2 { // most searches end at the first probe
		key, value := r.first(dataRow, r.view.keys.records(t.GetNumber()), with(nil, probe))
		if rec := r.decode(t, number(key, 0), value); rec == nil || rec.Time() > latest {
			high = probe
		} else {
			low = rec.Position + 1
		}
	}
	return low
}
