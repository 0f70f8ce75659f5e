// Package era turns the rows of a backup into those of a cluster that clients can return to.
// It runs the actors' cores on a store that no node has opened yet.
//
// Clients have seen more than the backup holds, and its shards were captured at slightly
// different moments. [Begin] takes these steps, each for all shards:
//
//  1. Deliver the outbox steps that their destinations have not taken. Then number all
//     outboxes from 1 again, since both ends of each are restored together.
//  2. Make branches and users' lists agree with their groups, remove the members whose
//     accounts are missing, and raise every log to the era's floor.
//  3. Make each vault hold the media that it lists.
//  4. Erase the holds of messages and the lists of each account's files, and build them again
//     without the ids that were taken down.
//
// The rows of push tokens and group keys are erased first, and built again from the users' targets
// and from the groups.
//
// Before a user takes its first step, its entries get new seqs above the floor, and its one-time
// prekeys are discarded. A returning device's cursor may come from the restore of another backup, so
// the cursor hides nothing: the device gets all that waited for it in this backup, perhaps again.
//
// Conversations, groups and devices may have begun after the backup, and left no row to raise.
// The cores apply the floor to those when they give a number.
//
// An actor whose code fails is skipped (faults.go). It keeps its rows, and its steps are parked. The
// running node quarantines it until its change of era succeeds.
package era

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/actors/journal"
	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/actors/user/directory"
	"github.com/rookery-im/rookery/actors/user/pushtoken"
	"github.com/rookery-im/rookery/actors/user/vault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Config describes restored rows. They are in version 0 of each shard's key space.
type Config struct {
	Store   host.Store
	Shards  uint32
	ShardOf func(id string) uint32
	Now     time.Time
	// Lag is how many milliseconds before Now do not count for the age of rows yet.
	Lag       uint64
	Takedowns Takedowns
	// Skipped, if set, is told of each actor whose code fails.
	Skipped func(Faulty)
	// Yield is called between actors, when no scan is open. An error ends the work.
	Yield func() error
}

type converter struct {
	Config
	ctx     actor.Context
	kinds   actor.Kinds
	shards  map[uint32]actor.ShardRows
	pending stepQueue         // relayed, and not delivered yet
	given   map[uint32]uint64 // the last number in each shard's outbox to itself

	call      guard.Call
	skipped   map[place]*storepb.QuarantineRow
	converted bool // all actors that are not skipped are in the new era
}

// Begin starts the era of cfg.Now. After an error the rows are unusable.
func Begin(cfg Config) error {
	era, ok := actor.EraAt(cfg.Now)
	if !ok {
		return wrongClock(cfg.Now)
	}
	c := &converter{
		Config: cfg, ctx: contextAt(cfg.Now), kinds: allKinds(cfg.ShardOf), shards: map[uint32]actor.ShardRows{}, given: map[uint32]uint64{},
		pending: stepQueue{store: cfg.Store}, skipped: map[place]*storepb.QuarantineRow{},
	}
	c.ctx.Era, c.ctx.Expiry, c.ctx.Lag = era, c.ctx.Now-cfg.Lag, cfg.Lag
	for n := uint32(1); n <= cfg.Shards; n++ {
		c.shards[n] = host.GuardedRows(cfg.Store, mailbox.Space{Shard: n}, &c.call)
	}
	for _, step := range []func(uint32) error{
		c.readParked, c.readOutbox, c.resetShard, c.eraseDerived, c.deliver,
		c.eachActor(c.loadGroup), c.eachActor(c.convertGroup), c.eachActor(c.convertUser),
		c.eachActor(c.eraseHolds), c.mergeTakedowns, c.eachActor(c.takeDown), c.eachActor(c.convertFile),
		c.endConversion, c.eachActor(c.holdFiles), c.holdParkedFiles, c.storeSkipped,
	} {
		for n := uint32(1); n <= cfg.Shards; n++ {
			if err := step(n); err != nil {
				return fmt.Errorf("begin a new era in shard %d: %w", n, err)
			}
		}
	}
	return nil
}

func (c *converter) endConversion(uint32) error {
	c.converted = true
	return nil
}

func contextAt(t time.Time) actor.Context {
	now := uint64(t.UnixMilli())
	return actor.Context{Now: now, Expiry: now, Level: feature.Newest}
}

func allKinds(shardOf func(id string) uint32) actor.Kinds {
	// The node's quotas are unknown here, so none may drop an entry.
	users := user.Kind(user.Settings{TimeToLive: limits.TimeToLive, MailboxEntries: math.MaxInt / 2, MailboxBytes: math.MaxInt / 2})
	return slices.Concat(
		actor.Kinds{users, directory.Kind(), pushtoken.Kind(), journal.Kind()},
		group.Kinds(group.Settings{TimeToLive: limits.TimeToLive, ShardOf: shardOf}),
		media.Kinds(media.Settings{}), // without a time to live, a hold renews nothing
	)
}

func wrongClock(now time.Time) error {
	return fmt.Errorf("this machine's clock shows %s, which is out of range or before the data's last restore; set the clock", now.Format(time.RFC3339))
}

func (c *converter) rowsOf(id string) actor.Rows { return c.shards[c.ShardOf(id)].Local(id) }

// resetShard stores the era, and erases the numbers of outbox, inbox and quarantine. Jobs keep their numbers: a job's id includes its time.
func (c *converter) resetShard(n uint32) error {
	space := mailbox.Space{Shard: n}
	if was, err := host.ReadEra(c.shards[n]); err != nil || was >= c.ctx.Era {
		return cmp.Or(err, wrongClock(c.Now))
	}
	c.Store.Put(space.Key("", mailbox.Era), mailbox.U32(uint32(c.ctx.Era)))
	for _, kind := range []mailbox.Kind{mailbox.OutboxNumber, mailbox.Inbox, mailbox.Quarantine} {
		if err := Erase(c.Store, space.Key("", kind)); err != nil {
			return err
		}
	}
	return nil
}

func (c *converter) eraseDerived(n uint32) (err error) {
	for id := ""; err == nil; {
		if id, err = c.shards[n].NextActor(id); id == "" {
			break
		}
		if isPushToken(id) || strings.HasPrefix(id, ident.GroupKeyPrefix) {
			err = cmp.Or(err, Erase(c.Store, mailbox.Space{Shard: n}.User(id)), c.Yield())
		}
	}
	return err
}

func isPushToken(id string) bool { return strings.HasPrefix(id, ident.PushTokenPrefix) }

// Erase deletes the rows whose keys have a prefix.
func Erase(from host.Store, prefix []byte) error {
	var keys [][]byte
	err := from.Scan(prefix, nil, func(key, _ []byte) bool {
		keys = append(keys, slices.Clone(key))
		return true
	})
	for _, key := range keys {
		from.Delete(key)
	}
	return err
}

func (c *converter) eachActor(convert func(shard uint32, id string) error) func(uint32) error {
	return func(n uint32) (err error) {
		for id := ""; ; {
			if id, err = c.shards[n].NextActor(id); id == "" || err != nil {
				return err
			}
			if err := cmp.Or(convert(n, id), c.deliver(n), c.Yield()); err != nil {
				return fmt.Errorf("%s: %w", id, err)
			}
		}
	}
}

// IsUser reports whether an actor is a user. The prefix of every kind but users and groups has a colon.
func IsUser(id string) bool { return !group.IsGroup(id) && !strings.Contains(id, ":") }

func (c *converter) convertUser(n uint32, id string) error {
	if !IsUser(id) {
		return nil
	}
	ctx := c.ctx
	ctx.Rows = c.rowsOf(id)
	beginEra := func() (actor.Output, error) { return c.kinds.Of(id).BeginEra(ctx, id) }
	return cmp.Or(c.convert(n, id, beginEra), c.holdVault(n, id))
}

// load returns an actor that can take a step. A user must be in the new era for that.
func (c *converter) load(kinds actor.Kinds, id string) (actor.Core, error) {
	kind, rows := kinds.Of(id), c.rowsOf(id)
	core, err := kind.Load(id, rows, nil)
	u, isUser := core.(*user.State)
	if err != nil || !isUser {
		return core, err
	}

	out, err := u.BeginEra(c.ctx, rows)
	if err == nil {
		err = c.write(c.ShardOf(id), out)
	}
	if err != nil {
		return nil, err
	}
	return kind.Load(id, rows, nil) // the first core still has the old seqs
}

// holdVault adds the holds that are lacking because a file's shard was captured before the user's.
func (c *converter) holdVault(n uint32, owner string) error {
	var ids []string
	err := c.try(n, owner, func() (_ actor.Output, err error) {
		ids, err = vault.Media(c.rowsOf(owner))
		ids = slices.DeleteFunc(ids, func(id string) bool { return ident.CheckMediaID(id) != nil })
		return actor.Output{}, err
	})
	for _, id := range ids {
		file := ident.ActorOfMedia(id)
		err = cmp.Or(err, c.try(c.ShardOf(file), file, func() (actor.Output, error) { return media.RestoreHold(c.rowsOf(file), id, owner) }))
	}
	return err
}
