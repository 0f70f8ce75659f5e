package core

import (
	"cmp"
	"encoding/json"
	"slices"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// The server cannot see the timer of an encrypted direct chat. The device therefore records each timer change, so that
// a bot knows when its stored messages must disappear.

const (
	keyBotTimer = KeyBot + "timer/" // + user: JSON of []timerChange, oldest first
	timersKept  = 16                // changes for each chat
)

type timerChange struct {
	Seconds uint32 `json:"seconds"`
	Time    uint64 `json:"time,string"`
}

// KeepTimer durably notes a change of a direct chat's timer that a bot has received.
type KeepTimer struct {
	User    string
	Seconds uint32
	Time    uint64
}

func (KeepTimer) input() {}

// DirectTimer returns the seconds after which a message of this time disappears, or nil if no
// earlier change is noted.
func (m *Machine) DirectTimer(user string, time uint64) (seconds *uint32) {
	for _, change := range m.inbox.timerChanges(user) {
		if change.Time < time {
			seconds = &change.Seconds
		}
	}
	return seconds
}

func (in *inbox) timerChanges(user string) (changes []timerChange) {
	_ = json.Unmarshal(in.botRecords[keyBotTimer+user], &changes) // most chats have no record
	return changes
}

func (in *inbox) keepTimer(k KeepTimer) {
	changes := append(in.timerChanges(k.User), timerChange{k.Seconds, k.Time})
	slices.SortFunc(changes, func(a, b timerChange) int { return cmp.Compare(a.Time, b.Time) })
	changes = slices.Compact(changes)                                   // a message can come again
	value, _ := json.Marshal(changes[max(0, len(changes)-timersKept):]) // it cannot fail with these field types
	in.keepForBot([]Record{{Key: keyBotTimer + k.User, Value: value}})
}

// keepOwnTimer notes a direct chat's timer that this device has set, because no message brings it back.
func (in *inbox) keepOwnTimer(s *clientpb.Send, sent *clientpb.Sent) {
	user := s.GetTo().GetUser()
	if sent == nil || user == "" || s.GetKind() != clientpb.Kind_CONTROL {
		return
	}
	var content struct{ Timer *struct{ Seconds uint32 } }
	if json.Unmarshal(s.GetPayload(), &content) == nil && content.Timer != nil {
		in.keepTimer(KeepTimer{User: user, Seconds: content.Timer.Seconds, Time: sent.GetTime()})
	}
}
