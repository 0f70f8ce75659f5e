package backup

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/takedown"
)

// listScene is a journal with count takedowns, and a destination whose writes take a delay.
type listScene struct {
	Media
	Directory
	count, delay, writes atomic.Int64
}

func (l *listScene) ReadTakedowns(_ context.Context, list *takedown.List, _ uint64) (uint64, error) {
	count := l.count.Load()
	for i := range count {
		list.Marks[fmt.Sprint(i)] = takedown.Always
	}
	return uint64(count), nil
}

func (l *listScene) Put(ctx context.Context, name string, data []byte) error {
	time.Sleep(time.Duration(l.delay.Load()))
	l.writes.Add(1)
	return l.Directory.Put(ctx, name, data)
}

// startCopier runs only the part of a Service that stores the list.
func startCopier(t *testing.T, journal *listScene, to Folder) *Service {
	s := &Service{listWaiters: make(chan chan struct{}), cfg: Config{
		Cluster: newFakeCluster(t), Media: journal, Log: slog.New(slog.DiscardHandler), Schedule: &Schedule{Folder: to},
	}}
	s.ctx, s.stop = context.WithCancel(t.Context())
	s.plan.Store(s.cfg.Schedule)
	s.running.Go(func() { s.copyTakedowns(s.ctx, s.cfg.Schedule) })
	t.Cleanup(s.Close)
	return s
}

func expectMarks(t *testing.T, in Folder, want int) {
	t.Helper()
	if lists, err := FindTakedowns(t.Context(), in); err != nil || len(lists) != 1 || len(lists[0].Marks) != want {
		t.Fatalf("want a list with %d marks: %v, %v", want, lists, err)
	}
}

// Takedowns wait for the list and share its writes. A destination that hangs delays only the first, and is reported until it is back.
func TestTakedownsWaitForTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &listScene{Directory: Directory(t.TempDir())}
		s := startCopier(t, l, l)
		takeDown := func() time.Duration {
			began := time.Now()
			l.count.Add(1)
			s.StoreTakedowns(t.Context())
			return time.Since(began)
		}
		l.delay.Store(int64(limits.TakedownListWait / 4))
		var calls sync.WaitGroup
		for range 20 {
			calls.Go(func() { takeDown() })
		}
		calls.Wait()
		if expectMarks(t, l, 20); l.writes.Load() > 2 || s.TakedownError() != "" {
			t.Errorf("%d writes, and the error %q", l.writes.Load(), s.TakedownError())
		}

		l.delay.Store(int64(time.Minute))
		if first, second := takeDown(), takeDown(); first != limits.TakedownListWait || second != 0 || !strings.Contains(s.TakedownError(), "more than 2s") {
			t.Errorf("the takedowns took %v and %v, with the error %q", first, second, s.TakedownError())
		}
		l.delay.Store(0)
		time.Sleep(time.Minute + listPoll)
		if expectMarks(t, l, 22); s.TakedownError() != "" {
			t.Errorf("the error stays: %s", s.TakedownError())
		}
	})
}

// A list that was lost with an exchanged disk is written again, without another takedown.
func TestDirectoryGetsTheListAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, dir := &listScene{}, t.TempDir()
		l.count.Store(1)
		startCopier(t, l, Directory(dir)).StoreTakedowns(t.Context())
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(directoryRefresh + listPoll)
		synctest.Wait()
		expectMarks(t, Directory(dir), 1)
	})
}

// The list must not go to the mount point of a missing disk, where no restore would find it.
func TestListNeedsItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, dir := &listScene{}, Directory(t.TempDir())
		s := startCopier(t, l, dir)
		s.cfg.Schedule.Disk = &Disk{Dir: dir, Marked: true, Present: func() {}}
		l.count.Store(1)
		s.StoreTakedowns(t.Context())
		if names, _ := dir.List(t.Context(), 1); len(names) > 0 || !strings.Contains(s.TakedownError(), "not mounted") {
			t.Errorf("it has written %q, with the error %q", names, s.TakedownError())
		}

		must(t, dir.Put(t.Context(), markerName, nil))
		time.Sleep(2 * listPoll)
		expectMarks(t, dir, 1)
	})
}
