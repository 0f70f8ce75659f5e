package group

import (
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/internal/domain/ident"
)

// IsGroup reports whether a valid id is that of a group.
func IsGroup(id string) bool { return strings.HasPrefix(id, ident.GroupPrefix) }

// Settings apply to all groups.
type Settings struct {
	// TimeToLive is the longest time that a log entry is kept.
	TimeToLive time.Duration
	// Members is the most that a group may have, unless it is a channel.
	Members int
	// DeliveriesPerSecond limits the messages of one group times its members.
	DeliveriesPerSecond int
	// HistoryBytes is the quota of a group's history, or 0 for none.
	HistoryBytes uint64
	// ShardOf returns the shard of a user or group.
	ShardOf func(id string) uint32
	// Current, if set, gives all but ShardOf as they are in force. Any goroutine may call it.
	Current func() *Settings
}

func (set *Settings) current() *Settings {
	if set.Current != nil {
		return set.Current()
	}
	return set
}

// Kinds returns the actor kinds of groups, their branches and their keys.
func Kinds(set Settings) actor.Kinds {
	groups := func(id string, rows actor.Rows, followers []actor.Attachment) (actor.Core, error) {
		return loadGroup(id, &set, rows, followers)
	}
	branches := func(id string, rows actor.Rows, _ []actor.Attachment) (actor.Core, error) {
		return branch.Load(id, set.ShardOf, rows)
	}
	return actor.Kinds{
		{Name: "group", Prefix: ident.GroupPrefix, Resumes: true, Load: groups, BeginEra: beginEraAlone, Deletion: forcedDeletion{&set}, Parked: set.parked},
		{Name: "branch", Prefix: branch.Prefix, Resumes: true, Load: branches},
		{Name: "group key", Prefix: ident.GroupKeyPrefix, Load: loadKey},
	}
}
