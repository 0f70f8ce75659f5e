package shard

import (
	"errors"
	"fmt"
)

// InitLog gives an empty log the groups of a one-node cluster.
func InitLog(log Log, node string, shards uint32) error {
	c := Config{Log: log, Node: node}.withDefaults()
	for id := range shards + 1 {
		c.InitialGroups = append(c.InitialGroups, id)
	}
	return bootstrap(&c)
}

// StoredReplica is a replica in the log of a node that is not running.
type StoredReplica struct {
	KeySpace
	// Term and Last are those of its last entry.
	Term, Last uint64

	log        Log
	checkpoint uint64
}

// StoredReplicas lists the replicas in a log.
func StoredReplicas(log Log) (all []StoredReplica, err error) {
	for _, id := range log.Groups() {
		cp, _ := log.Checkpoint(id)
		desc, err := decodeDescriptor(cp.Data, "")
		if err == nil && desc.id == 0 {
			continue // it was removed
		}
		last, lastErr := log.Storage(id).LastIndex()
		term, termErr := log.Storage(id).Term(last)
		if err = errors.Join(err, lastErr, termErr); err != nil {
			return nil, fmt.Errorf("shard: group %d: %w", id, err)
		}
		if last < desc.ahead {
			return nil, fmt.Errorf("shard: group %d: the log ends at %d, and has lost the entries up to %d", id, last, desc.ahead)
		}
		all = append(all, StoredReplica{KeySpace{id, desc.version}, term, last, log, cp.Index})
	}
	return all, nil
}

// Replay applies every entry after the checkpoint. That includes those not known to be committed,
// because the leader may have acknowledged them.
func (r StoredReplica) Replay(apply func(term uint64, data []byte) error) error {
	for next := r.checkpoint + 1; next <= r.Last; {
		entries, err := r.log.Storage(r.Group).Entries(next, r.Last+1, maxApplyBytes)
		for _, e := range entries {
			if err == nil && !isChange(e) && len(e.GetData()) > 0 {
				err = apply(e.GetTerm(), e.GetData())
			}
		}
		if err != nil {
			return fmt.Errorf("shard: group %d: replay from entry %d: %w", r.Group, next, err)
		}
		next += uint64(len(entries))
	}
	return nil
}
