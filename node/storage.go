package node

import (
	"errors"
	"sync"

	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/raftlog"
	"github.com/rookery-im/rookery/persistence/store"
)

// openStorage creates the loops, and opens a log and a store for each that owns shards.
func (n *Node) openStorage() error {
	logMetrics, storeMetrics := raftlog.NewMetrics(n.registry), store.NewMetrics(n.registry) // every node exports them
	needed, err := n.needsStorage()
	if err == nil && needed {
		err = n.dir.ChooseShardLoops(loopCount(&n.cfg))
	}
	n.makeLoops()
	if err != nil || !needed {
		return err
	}
	missing, presence := raftlog.Create, store.MayCreate
	if !n.dir.New() {
		missing, presence = raftlog.Refuse, store.MustExist
	}
	var stores []string
	for i := range n.shardLoops {
		stores = append(stores, n.dir.StoreOf(i))
	}
	if err := store.CheckSpaceToOpen(stores...); errors.Is(err, store.ErrNoSpace) { // each store checks only its own need
		return err
	}

	// Open the logs and stores in parallel, as far as memory allows, because each reads and checks all its files.
	loops, memory := len(n.shardLoops), memoryOf(&n.cfg)
	errs := make([]error, 2*loops)
	turns := make(chan struct{}, memory.count(openingMemory, 2*loops))
	var opening sync.WaitGroup
	inTurn := func(open func()) {
		turns <- struct{}{}
		opening.Go(func() { open(); <-turns })
	}
	for i, l := range n.shardLoops {
		inTurn(func() {
			l.log, errs[2*i] = raftlog.Open(raftlog.Config{
				Dir: n.dir.LogOf(i), Missing: missing, TailBytes: memory.logTailBytes(loops), HoldBytes: n.logHoldBytes, Metrics: logMetrics.Share(), Logger: l.logger("raftlog"),
			})
		})
		inTurn(func() {
			l.store, errs[2*i+1] = store.Open(store.Config{
				Dir: n.dir.StoreOf(i), Presence: presence, Split: mailbox.Part, Reserve: n.cfg.DiskReserve, CacheBytes: int(n.cfg.RowCache) / loops,
				KeyMayStay: keyMayStay, SeldomRead: history.SeldomRead, SmallMemTables: memory.isScarceFor(loops),
				ReleaseSpace: n.shardLoops.releaseSpace, Stop: n.fail, Metrics: storeMetrics.Share(), Logger: l.logger("store"),
			})
		})
	}
	opening.Wait()
	return errors.Join(errs...)
}

// logHoldBytes is how much each log may keep for replicas that catch up. Together they keep no
// more than is still free above the reserve, and so take at most half of that space.
func (n *Node) logHoldBytes() int64 {
	free, err := store.FreeBytes(n.dir.Log())
	if err != nil {
		return 0 // the store's next write reports it
	}
	return (free - n.cfg.DiskReserve) / int64(len(n.shardLoops))
}

// releaseSpace frees what it can of every log, since they share the disk.
func (s loopSet) releaseSpace() (err error) {
	for _, l := range s {
		err = errors.Join(err, l.log.ReleaseSpace())
	}
	return err
}

// close releases the parts that the loop has, after it has ended.
func (l *loop) close() error {
	var errs []error
	if l.readers != nil {
		l.readers.Close()
		l.system.Close()
	}
	if l.conns != nil {
		errs = append(errs, wrap("close connections", l.conns.Stop()))
	}
	if l.store != nil {
		errs = append(errs, wrap("close the store", l.store.Close()))
	}
	if l.log != nil {
		errs = append(errs, wrap("close the log", l.log.Close()))
	}
	return errors.Join(errs...)
}

// overlayFactor times CheckpointBytes is the most data that may wait for a
// checkpoint.
const overlayFactor = shard.DefaultOverlayBound / shard.DefaultCheckpointBytes
