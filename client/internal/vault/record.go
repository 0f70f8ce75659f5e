package vault

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// MaxID is the most bytes of an id that Forget takes.
const MaxID = 64

// recording is true also while the device cannot open the vault, because it may get the key later.
func (m *Machine) recording() bool {
	return m.state.Exists || !m.state.Known || slices.ContainsFunc(m.jobs, func(j *job) bool { return j.Action == Create })
}

// Record adds what the application gets to the vault, if there is one. A message needs the server's
// time for it. Repeats do no harm.
func (m *Machine) Record(item e2ee.Item, time uint64) {
	if !m.recording() {
		return
	}
	if n := item.Notice; n != nil && (n.Type == e2ee.CannotRead || n.Type == e2ee.CanRead) {
		at := m.latest(n.Conversation)
		for _, user := range n.Users {
			id := string(n.Type) + ":" + n.ID + ":" + user
			m.add(newLine(fields{ID: id, Conversation: n.Conversation, From: m.self, Time: at, ReplyTo: n.ID, UnreadableFor: []string{user}, Note: role(n.Type)}))
		}
	}
	l := m.lineOf(item, time)
	if l != nil && !item.Replaces { // a repair arrives out of order
		m.correctTimers(l)
	}
	if l != nil && m.hasMissedTimer(l) {
		missed := m.adoptedTimer(l.Conversation, l.Lifetime, time-1)
		m.correctTimers(missed)
		m.add(missed)
	}
	m.add(l)
}

// lineOf returns nil for an item that the vault does not keep.
func (m *Machine) lineOf(item e2ee.Item, time uint64) *line {
	in := item.Entry
	if in == nil || in.GroupEvent || in.Kind == e2ee.KindEncrypted || m.device.IsChannel(in.Conversation.Group) {
		return nil
	}
	var kind any = in.Kind
	if in.Kind >= 0 && int(in.Kind) < len(kinds) {
		kind = kinds[in.Kind]
	}
	return newLine(fields{
		ID: in.ID, Conversation: in.Conversation, From: in.From, Order: number(in.Order), Time: number(time),
		Kind: kind, ReplyTo: in.ReplyTo, Payload: in.Payload, Mentions: in.Mentions, RemovedBy: in.RemovedBy, Lifetime: in.Lifetime,
		Protection: cmp.Or(item.Protection, e2ee.Plain),
	})
}

// RecordSent is Record for a message of this device that the server has accepted.
func (m *Machine) RecordSent(o e2ee.Outgoing, order, time uint64, encrypted bool) {
	item := e2ee.Item{Entry: &e2ee.Incoming{ID: o.ID, From: m.self, Conversation: o.To, Order: order, Kind: o.Kind, ReplyTo: o.ReplyTo, Payload: o.Payload, Mentions: o.Mentions}}
	if encrypted {
		item.Protection, item.Entry.Lifetime = e2ee.Encrypted, o.Lifetime
	}
	m.Record(item, time)
}

// AdoptTimer records a timer that the server has named, as a message from the group or the peer.
func (m *Machine) AdoptTimer(chat e2ee.Conversation, seconds uint32, time uint64) {
	if m.recording() {
		m.add(m.adoptedTimer(chat, e2ee.Lifetime{Seconds: seconds}, time))
	}
}

func (m *Machine) adoptedTimer(chat e2ee.Conversation, timer e2ee.Lifetime, time uint64) *line {
	return m.lineOf(e2ee.Item{Entry: &e2ee.Incoming{
		ID: fmt.Sprintf("00000000-0000-8000-%04x-%012x", time>>48, time&(1<<48-1)), From: e2ee.Address{User: cmp.Or(chat.Group, chat.User)},
		Conversation: chat, Kind: e2ee.KindControl, Payload: fmt.Appendf(nil, `{"timer":{"seconds":%d}}`, timer.Seconds), Lifetime: timer,
	}}, time)
}

// withReadability applies the notes to the user's own messages, and leaves all notes out.
func withReadability(all []*line) []*line {
	notes := map[identity][]*line{}
	for _, l := range all {
		if l.role == cannotRead || l.role == canRead {
			id := identity{l.target(), l.From.User}
			notes[id] = append(notes[id], l)
		}
	}
	all = slices.DeleteFunc(all, func(l *line) bool { return l.Note != "" })
	for i, l := range all {
		users, readers := l.UnreadableFor, []string(nil)
		for _, note := range notes[l.identity()] {
			if users = slices.Concat(users, note.UnreadableFor); note.role == canRead {
				readers = append(readers, note.UnreadableFor...)
			}
		}
		var f fields
		if len(users) > len(l.UnreadableFor) && json.Unmarshal(l.text, &f) == nil {
			slices.Sort(users)
			f.UnreadableFor = slices.DeleteFunc(slices.Compact(users), func(user string) bool { return slices.Contains(readers, user) })
			all[i] = cmp.Or(newLine(f), l)
		}
	}
	return all
}

func (m *Machine) add(all ...*line) {
	m.mustPrune = m.mustPrune || slices.ContainsFunc(all, func(l *line) bool { return l != nil && l.role == deletion && !m.pending.known[l.identity()] })
	if slices.ContainsFunc(all, func(l *line) bool { return l != nil && (l.role == timer || l.role == forgetTimer) }) {
		m.timers = nil
	}
	if dropped := m.pending.add(all); dropped > 0 {
		m.state.Dropped, m.changed = m.state.Dropped+dropped, true
	}
}

// Forget removes messages from the vault; without ids, all that the conversation has so far.
func (m *Machine) Forget(chat e2ee.Conversation, ids []string) {
	if !m.recording() {
		return
	}
	latest := m.latest(chat)
	if len(ids) == 0 {
		m.add(forgetLine(forgetChat, chat, "", latest))
	}
	for _, id := range ids {
		m.add(forgetLine(forgetMessage, chat, id, latest))
	}
}

// bestTime is the server's time if that is known, or else the device's.
func (m *Machine) bestTime() time.Time { return cmp.Or(m.ServerTime(), m.now()) }

// latest returns the time of a conversation's last message. It uses the clock
// only if the device has not seen the whole vault.
func (m *Machine) latest(chat e2ee.Conversation) (t number) {
	if v := m.state.Manifest; v == nil || len(m.indexes) < len(v.Files) {
		t = number(m.bestTime().UnixMilli())<<16 | 0xffff
	}
	for _, l := range m.pending.all() {
		if l.Conversation == chat {
			t = max(t, l.Time)
		}
	}
	for _, x := range m.indexes {
		for _, s := range x.Chats {
			if s.Chat == chat {
				t = max(t, s.Last)
			}
		}
	}
	return t
}
