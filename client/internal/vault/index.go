package vault

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// index is what a device remembers of a history file. It has no text of a message.
type index struct {
	// Marks is a sorted set of marks, end to end.
	Marks []byte
	Rules lines
	Chats []span
	Media []attachment
}

// span is the part of a file that belongs to one conversation.
type span struct {
	Chat        e2ee.Conversation
	First, Last number
	Size        int
}

// attachment is the file of a message.
type attachment struct {
	ID   string
	Time number
}

// mark is a hash of a fact about a file.
type mark uint64

func newMark(fact string, t target, user string) mark {
	sum := sha256.Sum256([]byte(fact + "\x00" + t.chat.String() + "\x00" + user + "\x00" + t.id))
	return mark(binary.BigEndian.Uint64(sum[:]))
}

func markLine(id identity) mark { return newMark("line", id.target, id.user) }
func markTarget(t target) mark  { return newMark("target", t, "") }
func markAmended(t target) mark { return newMark("amended", t, "") }

// markChange names an amendment by its effect. All deletions of a message by one user have the same.
func markChange(l *line) mark {
	if l.role == deletion {
		return newMark(string(deletion), l.target(), l.From.User)
	}
	return newMark(fmt.Sprint(l.role, " ", l.Order), l.target(), l.From.User)
}

func newIndex(all []*line) *index {
	x := &index{}
	var marks []mark
	chats := map[e2ee.Conversation]int{}
	for _, l := range all {
		id := l.identity()
		marks = append(marks, markLine(id))
		if l.role == appMark { // no rule removes it, so it is in no span
			continue
		}
		if l.role == ordinary {
			marks = append(marks, markTarget(id.target))
		} else if l.amends() {
			marks = append(marks, markAmended(l.target()), markChange(l))
		}
		if l.isRule() {
			x.Rules = append(x.Rules, l)
		}
		if l.media != "" {
			x.Media = append(x.Media, attachment{l.media, l.Time})
		}
		if _, ok := chats[l.Conversation]; !ok {
			chats[l.Conversation] = len(x.Chats)
			x.Chats = append(x.Chats, span{Chat: l.Conversation, First: l.Time})
		}
		s := &x.Chats[chats[l.Conversation]]
		s.First, s.Last, s.Size = min(s.First, l.Time), max(s.Last, l.Time), s.Size+l.size()
	}
	slices.Sort(marks)
	for _, m := range marks {
		x.Marks = binary.BigEndian.AppendUint64(x.Marks, uint64(m))
	}
	return x
}

func (x *index) has(m mark) bool {
	n := len(x.Marks) / 8
	i := sort.Search(n, func(i int) bool { return binary.BigEndian.Uint64(x.Marks[8*i:]) >= uint64(m) })
	return i < n && binary.BigEndian.Uint64(x.Marks[8*i:]) == uint64(m)
}

// concerns returns a test of whether a rule may change a file, or when its messages disappear.
func concerns(rule *line) func(*index) bool {
	if rule.role == deletion || rule.role == forgetMessage {
		message, amended := markTarget(rule.target()), markAmended(rule.target())
		return func(x *index) bool { return x.has(message) || x.has(amended) }
	}
	return func(x *index) bool {
		return slices.ContainsFunc(x.Chats, func(s span) bool {
			return s.Chat == rule.Conversation && (rule.role == timer && s.Last > rule.Time || rule.role != timer && s.First <= rule.Time)
		})
	}
}

// indexes has the indexes of the vault's files, by media id.
type indexes map[string]*index

func (xs indexes) has(m mark) bool {
	for _, x := range xs {
		if x.has(m) {
			return true
		}
	}
	return false
}

func (xs indexes) rules() (all []*line) {
	for _, x := range xs {
		all = append(all, x.Rules...)
	}
	return all
}

// evict returns the lines that free about this many bytes. They take the oldest messages of the
// largest conversations, so that one sender's flood does not push out the other chats.
func (xs indexes) evict(size int, r *rules) (evictions []*line) {
	var spans []span
	totals := map[e2ee.Conversation]int{}
	for _, x := range xs {
		for _, s := range x.Chats {
			if s.Last > r.clearedUpTo(s.Chat) {
				spans, totals[s.Chat] = append(spans, s), totals[s.Chat]+s.Size
			}
		}
	}
	for size > 0 && len(spans) > 0 {
		s := slices.MinFunc(spans, func(a, b span) int { return cmp.Or(totals[b.Chat]-totals[a.Chat], cmp.Compare(a.Last, b.Last)) })
		spans = slices.DeleteFunc(spans, func(other span) bool { return other == s })
		size, totals[s.Chat] = size-s.Size, totals[s.Chat]-s.Size
		evictions = append(evictions, forgetLine(forgetOldest, s.Chat, "", s.Last))
	}
	return evictions
}

func forgetLine(what role, chat e2ee.Conversation, id string, t number) *line {
	name := cmp.Or(id, string(bytes.Trim(toJSON(t), `"`)))
	return newLine(fields{ID: string(what) + ":" + name, Conversation: chat, Time: t, ReplyTo: id, Note: what})
}
