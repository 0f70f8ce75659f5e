package lease

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const poll = 20 * time.Second

// place is a Folder in memory.
type place struct {
	mu    sync.Mutex
	names map[string]bool
	full  bool
}

func newPlace(names ...string) *place {
	p := &place{names: map[string]bool{}}
	for _, name := range names {
		p.names[name] = true
	}
	return p
}

func (p *place) Put(_ context.Context, name string, _ []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.full {
		return errors.New("no space left")
	}
	p.names[name] = true
	return nil
}

func (p *place) Remove(_ context.Context, name string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.names, name)
	return nil
}

func (p *place) List(context.Context, int) ([]string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.names)), nil
}

// node is one run from a data directory.
type node struct {
	*Lease
	t     *testing.T
	mu    sync.Mutex
	saved []byte
	crash func()
}

func (p *place) start(t *testing.T, disk []byte) *node {
	n := &node{t: t, saved: disk}
	n.Lease = New(Config{
		Folder: func(context.Context) (Folder, error) { return p, nil }, Poll: func() time.Duration { return poll }, Saved: disk,
		Save: func(data []byte) error {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.saved = data
			return nil
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	go n.Run(ctx)
	n.crash = func() { cancel(); synctest.Wait() }
	synctest.Wait()
	return n
}

func (n *node) disk() []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.saved
}

func (n *node) stop() []byte {
	n.crash()
	n.Close()
	return n.disk()
}

func (n *node) expect(want error, within time.Duration) {
	n.t.Helper()
	began := time.Now()
	if err := n.MayDelete(n.t.Context()); !errors.Is(err, want) || time.Since(began) > within {
		n.t.Fatalf("got %v after %v, want %v within %v", err, time.Since(began), want, within)
	}
}

// A restart or a move costs nothing, a crash a short wait, and neither leaves a lease behind.
func TestANodeKnowsItsOwnLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlace()
		n := p.start(t, nil)
		time.Sleep(time.Hour)
		n = p.start(t, n.stop())
		n.expect(nil, 0)
		for range 2 * maxRuns {
			n.crash()
			n = p.start(t, n.disk())
		}
		n.expect(nil, answerPolls*poll)
		if n.stop(); len(p.names) != 1 {
			t.Errorf("the leases are %v", p.names)
		}
	})
}

func TestACloneMayNotDelete(t *testing.T) {
	for name, makeCopy := range map[string]func(*place, *node) []byte{
		"of a running node": func(_ *place, n *node) []byte { return n.disk() },
		"of a node that has started again": func(p *place, n *node) []byte {
			disk := n.stop()
			p.start(n.t, disk)
			return disk
		},
		"whose original has stopped since": func(_ *place, n *node) []byte {
			defer n.stop()
			return n.disk()
		},
		"whose original has crashed after an upload": func(_ *place, n *node) []byte {
			defer n.crash()
			defer time.Sleep(2 * poll)
			defer n.Changed()
			return n.disk()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlace()
				clone := p.start(t, makeCopy(p, p.start(t, nil)))
				clone = p.start(t, clone.stop()) // a restart must not end the wait
				clone.expect(ErrShared, answerPolls*poll)
				time.Sleep(Abandoned - time.Hour)
				clone.expect(ErrShared, 0)
			})
		})
	}
}

// Neither copy deletes while both run, even if someone deletes their leases.
func TestTwoCopiesWaitForTheOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlace()
		original := p.start(t, nil)
		clone := p.start(t, original.disk())
		deleteLeases := func() {
			time.Sleep(poll / 2)
			names, _ := p.List(t.Context(), maxNames)
			for _, name := range names {
				_ = p.Remove(t.Context(), name)
			}
			time.Sleep(fresh)
		}
		time.Sleep(2 * Abandoned)
		deleteLeases()
		clone.expect(ErrShared, answerPolls*poll)
		original.expect(ErrShared, answerPolls*poll)

		clone.stop()
		deleteLeases()
		original.expect(nil, answerPolls*poll)
	})
}

func TestDeletionsResumeAfterASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlace()
		n := p.start(t, nil)
		snapshot := n.disk()
		n.stop()
		n = p.start(t, snapshot)
		for range 3 { // restarts do not begin the time anew
			n.expect(ErrShared, 0)
			time.Sleep(Abandoned / 3)
			n = p.start(t, n.stop())
		}
		n.expect(nil, answerPolls*poll)
	})
}

func TestAFullDiskAllowsDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlace()
		disk := p.start(t, nil).stop()
		p.full = true
		n := p.start(t, disk)
		time.Sleep(time.Hour)
		n.expect(nil, 0)
	})
}

// The names and the memory that release 0.9 has stored keep their meaning.
func TestStoredLeasesOpen(t *testing.T) {
	const saved = `{"runs":["AAAAAAAAAAAA-0000000007-BBBBBBBB"],"others":{"CCCCCCCCCCCC-0000000001-DDDDDDDD":"1999-12-01T00:00:00Z"},"wait":60000000000}`
	for name, want := range map[string]error{
		"AAAAAAAAAAAA-0000000007-BBBBBBBB": nil, "AAAAAAAAAAAA-0000000006-ZZZZZZZZ": nil, "CCCCCCCCCCCC-0000000001-DDDDDDDD": nil,
		"AAAAAAAAAAAA-0000000007-AAAAAAAA": ErrShared, "AAAAAAAAAAAA-0000000008-AAAAAAAA": ErrShared, "CCCCCCCCCCCC-0000000002-DDDDDDDD": ErrShared,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			newPlace(name).start(t, []byte(saved)).expect(want, time.Minute)
			if want == nil && time.Since(began) != time.Minute {
				t.Errorf("with %s, the node has waited %v", name, time.Since(began))
			}
		})
	}
	if folder := FolderOf("0123abcd-0000"); folder != ".rookery-lease-0123abcd" {
		t.Errorf("the folder is %s", folder)
	}
}
