package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Only erase-within starts a pass, so Large restarts the node with another value for each step.
const (
	noErasure      = 24 * time.Hour
	hurriedErasure = 24 * time.Second
	// A node's first pass begins after this part of erase-within.
	passBeginsDivisor = 12

	metricPasses       = `rookery_store_erasures_total{result="done"}`
	metricFailedPasses = `rookery_store_erasures_total{result="failed"}`
	metricErasing      = "rookery_store_erasure_running"
	metricErasureBytes = "rookery_store_erasure_written_bytes_total"
	metricDeletedAge   = "rookery_store_deleted_data_age_seconds"

	// metricsPoll is long because the node pays for each request.
	metricsPoll = 250 * time.Millisecond
)

// await polls the node's metrics until the condition holds.
func (l *largeRun) await(ctx context.Context, what string, so func(target.Metrics) bool) error {
	l.env.Printf("waiting for %s", what)
	ctx, cancel := context.WithTimeout(ctx, backlogTimeout)
	defer cancel()
	for began := time.Now(); ; {
		m, err := l.env.Node.Metrics(ctx)
		switch {
		case err != nil:
		case m[metricFailedPasses] > 0:
			err = errors.Join(errors.New("an erasure pass failed; the node's log is above"), l.env.Node.Log(l.env.Out))
		case so(m):
			l.env.Printf("  that took %.1f s", time.Since(began).Seconds())
			return nil
		default:
			err = pass(ctx, metricsPoll)
		}
		if err != nil {
			return fmt.Errorf("wait for %s: %w", what, err)
		}
	}
}

// awaitErasure waits until all that was deleted so far has left the disk. No pass may have begun yet.
func (l *largeRun) awaitErasure(ctx context.Context, what string) error {
	deleted := time.Now()
	return l.await(ctx, "the erasure of "+what, func(m target.Metrics) bool {
		return m[metricPasses] > 0 && m[metricDeletedAge] < time.Since(deleted).Seconds()
	})
}

// eraseLeftovers erases the rows that the fill has overwritten. The fill's last tables wait in
// Badger's level 0 until that has five. Each pass adds one, so five passes get them compacted.
func (l *largeRun) eraseLeftovers(ctx context.Context) error {
	const level0Tables = 5
	l.env.Node.SetFlag("erase-within", hurriedErasure.String())
	for range level0Tables {
		if _, err := (&World{env: l.env}).crash(ctx); err != nil {
			return err
		}
		if err := l.awaitErasure(ctx, "the fill's leftovers"); err != nil {
			return err
		}
		if err := l.awaitCompactions(ctx); err != nil {
			return err
		}
	}
	return nil
}

// awaitCompactions waits until the node has stopped writing, so that no later step pays for the fill.
func (l *largeRun) awaitCompactions(ctx context.Context) error {
	const quiet, little = 3 * time.Second, 1 << 20
	l.env.Printf("waiting for the fill's compactions")
	ctx, cancel := context.WithTimeout(ctx, backlogTimeout)
	defer cancel()
	for written := math.Inf(-1); ; {
		now, err := l.env.look(ctx)
		if err != nil || float64(now.process.BytesWritten)-written < little {
			return err
		}
		written = float64(now.process.BytesWritten)
		if err := pass(ctx, quiet); err != nil {
			return fmt.Errorf("wait for compactions: %w", err)
		}
	}
}

// eraseAcked lets the recipients return and ack, and measures the pass that follows on the idle node.
func (l *largeRun) eraseAcked(ctx context.Context, w *World) error {
	if err := l.restart(ctx, l.EraseWithin); err != nil {
		return err
	}
	// The receipts prove that the acks have arrived.
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return err
	}
	if err := w.settle(ctx, "returning users", 0, phonesSettle); err != nil {
		return err
	}
	if time.Since(l.ready) > l.EraseWithin/passBeginsDivisor {
		l.result.Invalidate("%s: the pass began before all messages were acked: raise --erase-within", l.store.Size)
	}
	before, err := l.env.look(ctx)
	if err != nil {
		return err
	}
	disk := machine.DiskWritten(l.env.Node.About.Data)
	if err := l.awaitErasure(ctx, "the acked messages"); err != nil {
		return err
	}
	after, err := l.env.look(ctx)
	if err != nil {
		return err
	}
	s := &l.store
	s.TableBytes = tableBytes(l.env.Node.About.Data)
	s.PassBytes = float64(after.process.BytesWritten - before.process.BytesWritten)
	s.PassDiskBytes = float64(machine.DiskWritten(l.env.Node.About.Data) - disk)
	s.PassTableBytes = after.metrics[metricErasureBytes] - before.metrics[metricErasureBytes]
	s.PassCPUSeconds = (after.process.CPU - before.process.CPU).Seconds()
	l.env.Printf("the pass wrote %.0f MB (%.0f MB by the node's metric) in a store of %.0f MB", cmp.Or(s.PassDiskBytes, s.PassBytes)/1e6, s.PassTableBytes/1e6, s.TableBytes/1e6)
	return errors.Join(w.audit(ctx, l.result), w.Cut(ctx, 0, Everybody))
}

// eraseUnderLoad measures the traffic while a pass rewrites the tables that the earlier phases have changed.
func (l *largeRun) eraseUnderLoad(ctx context.Context, w *phoneWorld) (report.Phase, error) {
	if err := l.reconnect(ctx, w, l.EraseWithin); err != nil {
		return report.Phase{}, err
	}
	rewriting := func(m target.Metrics) bool {
		if m[metricPasses] > 0 {
			l.result.Invalidate("%s: the pass ended before it could be measured: raise --erase-within or --sizes", l.store.Size)
			return true
		}
		return m[metricErasing] > 0
	}
	phones := l.phones
	phones.During = time.Second
	return phones.measure(ctx, w, l.result, PhaseSpec{
		Name: l.store.Size + "-pass", Drive: w.traffic(mixedChats, phones.Rate), Most: largePhases * l.phones.During,
		Warmed: func(ctx context.Context) error { return l.await(ctx, "a pass", rewriting) },
		Until: func(ctx context.Context) (bool, error) {
			m, err := l.env.Node.Metrics(ctx)
			if m[metricFailedPasses] > 0 {
				l.result.Invalidate("%s: the pass failed under load", l.store.Size)
			}
			return m[metricPasses]+m[metricFailedPasses] > 0, err
		},
	})
}
