// Package lease tells a node whether a copy of it, such as a cloned machine, uses the same bucket or
// directory. Each would otherwise delete the files of which only the other has a record.
//
// A lease is an empty file named RUN-COUNT-RANDOM, in a folder that is named after the node. The node
// renews it under a new name, which it first notes in its data directory. So a restarted or moved
// node knows every name there, and an unknown name was written after two copies had parted.
// Neither can tell which is the original, so both keep their leases, and both stop deleting.
//
// A copy of a running node knows the current name, and looks like a node that has crashed. Such a
// node replaces the lease and waits, because a running original then writes a new one.
//
// A node that has returned to a snapshot finds the lease of the undone run, which nobody renews.
// It deletes that lease after Abandoned.
package lease

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Abandoned is how long a node must have known an unchanged lease to take its holder for gone.
const Abandoned = 3 * 24 * time.Hour

const (
	// A running node has replaced a missing lease within answerPolls, and renews any within renewPolls.
	answerPolls, renewPolls = 3, 30
	// fresh is how long one look at the folder serves further deletions.
	fresh                          = time.Second
	pollTimeout, closeTimeout      = 15 * time.Second, time.Second
	maxRuns, maxNames, maxObsolete = 100, 100, 3
)

// ErrShared means that another copy of this node has a lease.
var ErrShared = errors.New("another copy of this node uses the same storage location")

var errSilent = fmt.Errorf("it has not responded for %v", pollTimeout)

// FolderOf names the folder of a node's leases.
func FolderOf(node string) string { return fmt.Sprintf(".rookery-lease-%.8s", node) }

// Folder holds the leases of one node and its copies.
type Folder interface {
	Put(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
	List(ctx context.Context, most int) ([]string, error)
}

// Config configures a Lease.
type Config struct {
	// Folder returns nil while the node has no such place.
	Folder func(context.Context) (Folder, error)
	// Poll is the time between two looks at the folder.
	Poll func() time.Duration
	// Saved is what Save has last stored in the data directory, or nil.
	Saved []byte
	Save  func([]byte) error
	// FoundCopy, if set, is called when Shared becomes true.
	FoundCopy func()
}

// memory is the stored format of Config.Saved.
type memory struct {
	// Runs has the last name of each recent run, the newest last.
	Runs []string `json:"runs"`
	// Others says when each lease of another copy was first seen.
	Others map[string]time.Time `json:"others,omitempty"`
	// Wait is how long the next run must give an original to answer.
	Wait time.Duration `json:"wait"`
}

// wrote reports whether a name is the last of a known run, or an earlier one.
func (m *memory) wrote(name string) bool {
	return slices.ContainsFunc(m.Runs, func(last string) bool {
		run, _, _ := strings.Cut(last, "-")
		return name == last || strings.HasPrefix(name, run+"-") && name < last[:strings.LastIndexByte(last, '-')+1]
	})
}

// Lease is a node's lease on one place. Any goroutine may use it. A nil Lease allows every deletion.
type Lease struct {
	cfg             Config
	shared, changed atomic.Bool

	turn             chan struct{} // a lock for the rest, whose wait a context can end
	memory           memory
	run, name        string
	count            int
	looked, renewed  time.Time
	noDeletionBefore time.Time
}

// New makes no request.
func New(cfg Config) *Lease {
	l := &Lease{cfg: cfg, turn: make(chan struct{}, 1), run: rand.Text()[:12]}
	_ = json.Unmarshal(cfg.Saved, &l.memory) // without its memory, the node takes its old lease for another's
	return l
}

// Shared reports whether the last look has found another copy's lease. It does not block.
func (l *Lease) Shared() bool { return l != nil && l.shared.Load() }

// Changed has the lease renewed soon, because the place has a file that earlier copies do not know.
func (l *Lease) Changed() {
	if l != nil {
		l.changed.Store(true)
	}
}

// Take looks at the folder now, because the node may just have begun to use the place.
func (l *Lease) Take(ctx context.Context) {
	if l != nil {
		_, _ = l.poll(ctx) // the place's other users report its errors
	}
}

// Run keeps the lease until the context ends.
func (l *Lease) Run(ctx context.Context) {
	for {
		l.Take(ctx)
		select {
		case <-ctx.Done():
			return
		case <-time.After(l.cfg.Poll()):
		}
	}
}

// Close follows Run and the last write to the place. It renews the lease, so that no copy of the
// running node knows the name, and spares the next run the wait.
func (l *Lease) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	l.looked = time.Time{}
	l.Changed()
	if wait, _ := l.poll(ctx); l.count > 0 {
		_ = l.save(max(0, wait)) // or else the next run waits
	}
}

// MayDelete returns nil if no other copy uses the place. After a crash it first waits for one to answer.
func (l *Lease) MayDelete(ctx context.Context) error {
	for l != nil {
		wait, err := l.poll(ctx)
		if err != nil || wait <= 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(max(wait, fresh)):
		}
	}
	return nil
}

// poll returns how long deletions must still wait.
func (l *Lease) poll(ctx context.Context) (wait time.Duration, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, pollTimeout, errSilent)
	defer cancel()
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}

	if time.Since(l.looked) >= min(fresh, l.cfg.Poll()) {
		err = l.look(ctx)
	}
	if err == nil && l.Shared() {
		err = ErrShared
	}
	return time.Until(l.noDeletionBefore), err
}

// look ignores the errors of writes, because a full disk must not stop the deletions that would free it.
func (l *Lease) look(ctx context.Context) error {
	folder, err := l.cfg.Folder(ctx)
	if folder == nil {
		l.shared.Store(false)
		return err
	}
	names, err := folder.List(ctx, maxNames)
	if err != nil {
		return fmt.Errorf("look for other copies of this node: %w", err)
	}
	if l.looked = time.Now(); l.noDeletionBefore.IsZero() {
		l.noDeletionBefore = l.looked.Add(l.memory.Wait)
	}

	obsolete := l.sort(names)
	if l.changed.Swap(false) || !slices.Contains(names, l.name) || time.Since(l.renewed) >= renewPolls*l.cfg.Poll() {
		// Names that cannot be removed must not pile up. After a failed renewal, the old name stays.
		if len(obsolete) <= maxObsolete && !l.renew(ctx, folder) {
			return nil
		}
	}
	for _, name := range obsolete {
		if name != l.name {
			_ = folder.Remove(ctx, name) // or else the next look tries again
		}
	}
	return nil
}

// sort notes the leases of other copies, and returns the node's own and the abandoned ones.
func (l *Lease) sort(names []string) (obsolete []string) {
	others := map[string]time.Time{}
	shared := false
	for _, name := range names {
		since, known := l.memory.Others[name]
		switch {
		case strings.HasPrefix(name, "."): // a file that is being written
		case l.memory.wrote(name):
			obsolete = append(obsolete, name)
		case !known:
			others[name], shared = time.Now(), true
		case time.Since(since) < Abandoned:
			others[name], shared = since, true
		default:
			others[name], obsolete = since, append(obsolete, name)
		}
	}
	l.memory.Others = others
	if was := l.shared.Swap(shared); shared && !was && l.cfg.FoundCopy != nil {
		l.cfg.FoundCopy()
	}
	if shared { // if someone deletes the lease of a running copy, that copy has time to answer
		l.noDeletionBefore = time.Now().Add(max(l.memory.Wait, answerPolls*l.cfg.Poll()))
	}
	return obsolete
}

func (l *Lease) renew(ctx context.Context, folder Folder) (ok bool) {
	if l.count++; l.count == 1 {
		l.memory.Runs = append(l.memory.Runs[max(0, len(l.memory.Runs)-maxRuns):], "")
	}
	l.name = fmt.Sprintf("%s-%010d-%.8s", l.run, l.count, rand.Text())
	l.memory.Runs[len(l.memory.Runs)-1] = l.name
	l.renewed = time.Now()
	return l.save(max(time.Until(l.noDeletionBefore), answerPolls*l.cfg.Poll())) == nil && folder.Put(ctx, l.name, nil) == nil
}

func (l *Lease) save(wait time.Duration) error {
	l.memory.Wait = wait
	data, err := json.Marshal(l.memory)
	if err != nil {
		return err
	}
	return l.cfg.Save(data)
}
