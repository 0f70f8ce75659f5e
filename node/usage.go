package node

import (
	"context"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/node/internal/usage"
)

func newUsageMeter(n *Node) *usage.Meter {
	m := &usage.Meter{
		Data: n.dir.Path(), Media: n.dir.Media(), Shards: n.shardLoops.scansOfLedShards,
		// n.media is not open yet, so it is read only when MediaBytes is called.
		MediaBytes: func() int64 { return int64(n.media.Report().GetBytes()) },
	}
	for _, l := range n.shardLoops {
		if !l.light() {
			m.Stores = append(m.Stores, l.store)
		}
	}
	return m
}

// scansOfLedShards implements usage.Meter.Shards.
func (s loopSet) scansOfLedShards(ctx context.Context) (map[uint32]usage.Scan, error) {
	scans := map[uint32]usage.Scan{}
	for _, l := range s {
		err := l.call(ctx, func() error {
			for _, h := range l.hosts {
				if h.Leading() {
					scans[h.Number()] = l.scanOf(h)
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return scans, nil
}

func (l *loop) scanOf(h *host.Shard) usage.Scan {
	return func(ctx context.Context, actor string, rest []byte, visit func(key, value []byte) bool) error {
		done := make(chan error, 1)
		if ctx.Err() == nil && !l.conns.Post(func() { h.ScanRows(actor, rest, visit, func(err error) { done <- err }) }) {
			return errLoopBusy
		}
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
