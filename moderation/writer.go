package moderation

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/atomicfile"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// writer sends entries to one journal in batches. A batch that the journal does not confirm in
// time becomes a file on this node, and is sent again later.
type writer struct {
	// immutable
	journals Journals
	journal  string
	dir      string
	log      *slog.Logger
	gap      func(writes int64) *storepb.JournalRecord
	queue    chan pending
	stopped  chan struct{}

	away    atomic.Bool  // the last request failed, so calls do not wait for another
	spooled atomic.Int64 // about how many files there are
	lost    atomic.Int64 // writes that failed, and that no gap entry counts yet
}

type pending struct {
	record *storepb.JournalRecord
	done   chan error
}

// write reports whether the record is durable.
func (w *writer) write(r *storepb.JournalRecord) bool {
	p, err := pending{r, make(chan error, 1)}, context.Canceled
	select {
	case w.queue <- p:
		err = <-p.done
	case <-w.stopped:
	}
	if err != nil {
		w.lost.Add(1)
		w.log.Error("cannot store an audit log entry", "entry", string(r.GetBody()), "err", err)
	}
	return err == nil
}

func (w *writer) run(ctx context.Context) {
	defer close(w.stopped)
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-w.queue:
			w.store(ctx, p)
		}
	}
}

// store writes a record together with those that are waiting.
func (w *writer) store(ctx context.Context, p pending) {
	var waiting []chan error
	batch := &nodepb.JournalRequest{}
	for more := true; more; {
		batch.Entries, waiting, more = append(batch.Entries, p.record), append(waiting, p.done), false
		if batch.SizeVT() < limits.AuditBatchBytes {
			select {
			case p, more = <-w.queue:
			default:
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limits.AuditWait)
	defer cancel()
	var err error
	if w.away.Load() || !w.send(ctx, batch) {
		err = w.spool(batch)
	}
	for _, done := range waiting {
		done <- err
	}
}

func (w *writer) send(ctx context.Context, batch *nodepb.JournalRequest) bool {
	_, f := w.journals.ask(ctx, w.journal, batch)
	if wasAway := w.away.Swap(f != nil); f != nil && !wasAway {
		w.log.Info("the audit log is unavailable; this node queues its entries until the log is available again", "err", f.GetMessage())
	}
	return f == nil
}

func (w *writer) spool(batch *nodepb.JournalRequest) error {
	if w.spooled.Add(1) > limits.AuditSpooled {
		return fmt.Errorf("the queue is full: %d batches are already queued in %s", limits.AuditSpooled, w.dir)
	}
	data, err := batch.MarshalVTStrict()
	if err != nil {
		return err
	}
	// Not MkdirAll, which would bring back a data directory that has been moved.
	if err := os.Mkdir(w.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if parent, err := os.Open(filepath.Dir(w.dir)); err == nil {
		_ = errors.Join(parent.Sync(), parent.Close()) // Windows cannot sync a directory
	}
	return atomicfile.Write(filepath.Join(w.dir, fmt.Sprintf("%020d-%s", time.Now().UnixNano(), rand.Text())), data)
}

// catchUp sends the files, those of an earlier run too, and then an entry for any gap.
func (w *writer) catchUp(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(limits.AuditWait):
		}
		w.sendFiles(ctx)
		if n := w.lost.Load(); n > 0 && w.send(ctx, &nodepb.JournalRequest{Entries: []*storepb.JournalRecord{w.gap(n)}}) {
			w.lost.Add(-n)
		}
	}
}

func (w *writer) sendFiles(ctx context.Context) {
	files, _ := os.ReadDir(w.dir) // it is usually absent, and the next pass tries again
	w.spooled.Store(int64(len(files)))
	for _, file := range files {
		if strings.HasPrefix(file.Name(), ".") { // not completely written
			continue
		}
		path, batch := filepath.Join(w.dir, file.Name()), &nodepb.JournalRequest{}
		data, err := os.ReadFile(path)
		if err == nil {
			if batch.UnmarshalVT(data) != nil || len(batch.GetEntries()) == 0 {
				batch.Entries = []*storepb.JournalRecord{w.gap(1)}
			}
			if !w.send(ctx, &nodepb.JournalRequest{Entries: batch.GetEntries()}) {
				return
			}
			err = os.Remove(path)
		}
		if err != nil {
			w.log.Error("cannot forward queued entries to the audit log", "err", err)
		}
	}
}
