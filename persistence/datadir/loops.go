package datadir

import (
	"fmt"
	"os"
)

// ShardLoops returns how many pairs of a log and a store the directory has.
func (d *Dir) ShardLoops() int { return max(1, d.id.Load().ShardLoops) }

// ChooseShardLoops sets ShardLoops, unless an earlier start has done so or has created a log.
func (d *Dir) ChooseShardLoops(n int) error {
	if n == 1 || !d.New() || d.ShardLoops() > 1 {
		return nil
	}
	if entries, err := os.ReadDir(d.Log()); err != nil || len(entries) > 0 {
		return err
	}
	if err := d.change(func(id *identity) { id.ShardLoops, id.Format = n, loopsFormat }); err != nil {
		return err
	}
	return d.makeParts()
}

// LogOf returns the directory of a shard loop's Raft log.
func (d *Dir) LogOf(loop int) string { return d.part(partOf(logName, loop)) }

// StoreOf returns the directory of a shard loop's store.
func (d *Dir) StoreOf(loop int) string { return d.part(partOf(storeName, loop)) }

func partOf(name string, loop int) string {
	if loop == 0 {
		return name
	}
	return fmt.Sprint(name, "-", loop)
}
