package shard

import (
	"slices"
	"sync/atomic"
	"time"
)

// garbage is a key space that is no longer used.
type garbage struct {
	KeySpace
	after   uint64    // number of the checkpoint that must complete first
	retryAt time.Time // set after a failed attempt
}

// keySpaces hands out the versions of key spaces, and erases the spaces that are no longer used.
type keySpaces struct {
	config      *Config
	background  *background
	checkpoint  *checkpointer
	changeCount *atomic.Uint64 // see Set.Changes
	erased      func()         // is called after each attempt to erase a space

	versions map[uint32]uint32 // each group's highest version that this process has loaded or discarded
	garbage  []garbage
	erasing  bool
}

// fresh returns an unused key space for a group whose last replica here has that version.
func (k *keySpaces) fresh(group, version uint32) KeySpace {
	k.versions[group] = max(k.versions[group], version) + 1
	return KeySpace{group, k.versions[group]}
}

// discard queues a key space that has no rows in the overlay for erasing in the background. Its
// version is never used again, or the erasure would delete the new rows.
func (k *keySpaces) discard(space KeySpace) {
	k.versions[space.Group] = max(k.versions[space.Group], space.Version)
	k.changeCount.Add(1)
	k.garbage = append(k.garbage, garbage{KeySpace: space})
}

// discardUsed is discard for the space of a replica. Both a running checkpoint and the next one may write its rows.
func (k *keySpaces) discardUsed(space KeySpace) {
	k.discard(space)
	k.garbage[len(k.garbage)-1].after = k.checkpoint.begun + 1
}

// maybeErase erases one key space at a time.
func (k *keySpaces) maybeErase() {
	if k.erasing || k.config.Rows == nil {
		return
	}
	i := slices.IndexFunc(k.garbage, func(w garbage) bool {
		return w.after <= k.checkpoint.done && !k.config.Now().Before(w.retryAt)
	})
	if i < 0 {
		return
	}
	w := k.garbage[i]
	k.garbage = slices.Delete(k.garbage, i, i+1)
	k.erasing = true
	k.background.job(WorkErase, func() func() {
		err := k.config.Rows.Erase(k.background.ctx, w.KeySpace)
		return func() {
			k.erasing = false
			k.erased()
			if err != nil && k.background.ctx.Err() == nil {
				k.config.Logger.Error("cannot erase unused rows; will retry", "group", w.Group, "version", w.Version, "error", err)
				w.retryAt = k.config.Now().Add(retryMax)
				k.garbage = append(k.garbage, w)
			}
		}
	})
}

// discardOrphans queues the key spaces that belong to no replica here. A crash leaves them.
func (k *keySpaces) discardOrphans(groups map[uint32]*RaftGroup) {
	if k.config.Rows == nil {
		return
	}
	for _, space := range k.config.Rows.Spaces() {
		if g := groups[space.Group]; g == nil || g.version != space.Version {
			k.discard(space)
		}
	}
}
