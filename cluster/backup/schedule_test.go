package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/ident"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// streamOf opens the stream of an empty cluster that lacks some media files.
func streamOf(cluster string, missing int) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) {
		var b bytes.Buffer
		err := errors.Join(writeJSON(&b, kindHeader, Header{Cluster: cluster, Shards: 1}), writeRecord(&b, kindShard, nil))
		for range missing {
			err = errors.Join(err, writeRecord(&b, kindMissing, []byte(ident.NewFileName(nil))))
		}
		return io.NopCloser(&b), errors.Join(err, writeRecord(&b, kindEnd, nil))
	}
}

func exists(path ...string) bool {
	_, err := os.Lstat(filepath.Join(path...))
	return err == nil
}

// Pruning deletes this schedule's older backups and leftovers, and nothing that only looks like them.
func TestPruningDeletesOnlyItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, elsewhere := t.TempDir(), t.TempDir()
		ours := series{Directory(dir), "cluster-1", nil}
		extend := func(s series, keep int, open func() (io.ReadCloser, error)) (string, error) {
			time.Sleep(time.Hour)
			made, err := s.extend(t.Context(), Schedule{Every: time.Hour, Keep: keep}, open)
			if made == nil {
				return "", err
			}
			return made.name, err
		}
		add := func(s series, keep int) string {
			name, err := extend(s, keep, streamOf(s.cluster, 0))
			must(t, err)
			return name
		}
		expect := func(want bool, names ...string) {
			t.Helper()
			for _, name := range names {
				if exists(dir, name) != want {
					t.Errorf("%s exists: %v", name, !want)
				}
			}
		}
		restored, manual := add(series{Directory(dir), "cluster-2", nil}, 1), ours.name(time.Now(), ident.RandomPart())
		_, err := Save(t.Context(), Directory(filepath.Join(dir, manual)), "", streamOf(ours.cluster, 0), io.Discard)
		must(t, err)
		renamed, linked, damaged, annotated, first := add(ours, 9), add(ours, 9), add(ours, 9), add(ours, 9), add(ours, 9)
		part := func(name string) string {
			return filepath.Join(name, name[strings.LastIndexByte(name, '-')+1:]+"-000000.part")
		}
		killed := ours.name(time.Now(), ident.RandomPart())
		must(t, errors.Join(
			os.Rename(filepath.Join(dir, renamed), filepath.Join(dir, renamed+".keep")),
			os.Rename(filepath.Join(dir, linked), filepath.Join(elsewhere, linked)), os.Symlink(filepath.Join(elsewhere, linked), filepath.Join(dir, linked)),
			os.Remove(filepath.Join(dir, part(damaged))), os.WriteFile(filepath.Join(dir, annotated, "notes.part"), nil, 0o600),
			os.Mkdir(filepath.Join(dir, killed), 0o700), os.WriteFile(filepath.Join(dir, part(killed)), nil, 0o600),
			os.WriteFile(filepath.Join(dir, killed, "."+filepath.Base(part(killed))+".123"), nil, 0o600),
		))

		// Neither a failure nor a backup without some media replaces a complete one, and neither piles up.
		if _, err := extend(ours, 1, func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("")), nil }); err == nil {
			t.Error("a broken stream is no error")
		}
		expect(false, killed)
		lacking, _ := extend(ours, 1, streamOf(ours.cluster, 1))
		lackingToo, err := extend(ours, 1, streamOf(ours.cluster, 1))
		if err == nil || !strings.Contains(err.Error(), "lacks 1 media") {
			t.Errorf("got %v", err)
		}
		expect(true, part(annotated), part(first), part(lackingToo))
		expect(false, lacking)

		second := add(ours, 2)
		expect(true, part(first), part(second))
		third := add(ours, 2)
		expect(false, first, lackingToo, part(annotated))
		expect(true, part(second), part(third), part(restored), part(linked), manual+"/"+manifestName, renamed+".keep/"+manifestName,
			damaged+"/"+manifestName, annotated+"/notes.part")

		// A node that stopped before it could record its backup finds it again.
		if again, err := ours.extend(t.Context(), Schedule{Every: time.Hour, Keep: 2}, nil); err != nil || again.name != third {
			t.Errorf("got %v, %v", again, err)
		}
	})
}

// fakeCluster is the meta group of three nodes, each of which leads every group.
type fakeCluster struct {
	Cluster
	Media
	t    *testing.T
	dirs [3]string

	mu      sync.Mutex
	view    control.View
	records map[string]*controlpb.Record
	takes   time.Duration // how long an export takes
	fault   error
}

func newFakeCluster(t *testing.T) *fakeCluster {
	c := &fakeCluster{t: t, view: control.View{Cluster: "cluster", Shards: 1, Level: feature.Newest}, records: map[string]*controlpb.Record{}}
	for i := range c.dirs {
		c.dirs[i] = t.TempDir()
		c.view.Members = append(c.view.Members, control.Member{Number: uint16(i + 1), Node: fmt.Sprint(i), Roles: []string{control.RoleData}})
	}
	return c
}

func (c *fakeCluster) set(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *fakeCluster) View() (v *control.View) {
	c.set(func() { now := c.view; v = &now })
	return v
}

func (c *fakeCluster) live(name string) []byte {
	if r := c.records[name]; r.GetExpires() == 0 || r.GetExpires() > uint64(time.Now().UnixMilli()) {
		return r.GetValue()
	}
	return nil
}

func (c *fakeCluster) Record(_ context.Context, name string) (value []byte, err error) {
	c.set(func() { value, err = c.live(name), control.CheckRecord(name, nil) })
	return value, err
}

func (c *fakeCluster) PutRecord(_ context.Context, name string, value []byte) (err error) {
	c.set(func() {
		if err = control.CheckRecord(name, value); err == nil {
			c.records[name] = &controlpb.Record{Value: value}
		}
	})
	return err
}

func (c *fakeCluster) Call(_ context.Context, r *controlpb.Request) (response *controlpb.Response, _ error) {
	put := r.GetPutRecord()
	c.set(func() {
		if !put.GetIfAbsent() || c.live(put.GetName()) == nil {
			c.records[put.GetName()] = &controlpb.Record{Value: put.GetValue(), Expires: uint64(time.Now().UnixMilli()) + put.GetLife()}
		}
		response = &controlpb.Response{Record: c.live(put.GetName())}
	})
	return response, nil
}

func (c *fakeCluster) CallBackup(context.Context, string) (io.ReadCloser, error) {
	return nil, errors.New("down")
}

type noRows struct{}

func (noRows) Scan([]byte, func(key, value []byte) bool) error { return nil }
func (noRows) Close()                                          {}

func (c *fakeCluster) export(ctx context.Context) (_ map[uint32]shard.Snapshot, err error) {
	var takes time.Duration
	c.set(func() { takes, err = c.takes, c.fault })
	select {
	case <-time.After(takes):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return map[uint32]shard.Snapshot{0: noRows{}, 1: noRows{}}, err
}

func (c *fakeCluster) start(i int) *Service {
	s := Start(Config{
		Node: fmt.Sprint(i), Cluster: c, Media: c, Export: c.export, NewLister: func() FileLister { return nil }, Log: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry(),
		Schedule: &Schedule{To: c.dirs[i], Folder: Directory(c.dirs[i]), Every: 10 * time.Minute, Keep: 99},
	})
	c.t.Cleanup(s.Close)
	return s
}

// expectAfter waits, and counts the backups in each node's directory.
func (c *fakeCluster) expectAfter(wait time.Duration, want [3]int) {
	c.t.Helper()
	time.Sleep(wait)
	synctest.Wait()
	var got [3]int
	for i, dir := range c.dirs {
		entries, _ := os.ReadDir(dir)
		got[i] = len(entries)
	}
	if got != want {
		c.t.Fatalf("at %v the nodes hold %v backups, want %v", time.Now().UTC().Format(time.TimeOnly), got, want)
	}
}

// One node makes the backups, however long they take. Restarts neither skip nor add one, another node
// takes over from one that is down, and a failure is reported until the next success.
func TestNodesShareOneSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		c.takes = time.Minute // longer than the lease
		first := c.start(0)
		time.Sleep(time.Second)
		second, third := c.start(1), c.start(2)
		c.expectAfter(15*time.Minute, [3]int{2, 0, 0})
		first.Close()
		third.Close()
		first, third = c.start(0), c.start(2)
		c.expectAfter(4*time.Minute, [3]int{2, 0, 0})
		c.expectAfter(3*time.Minute, [3]int{3, 0, 0})
		if r := third.Report(); r.GetHolder() != 1 || !exists(r.GetLocation(), manifestName) || time.Since(time.Unix(r.GetStarted(), 0)) > 3*time.Minute {
			t.Errorf("another node reports %v", r)
		}

		third.Close()
		c.expectAfter(8*time.Minute+30*time.Second, [3]int{3, 0, 0})
		first.Close() // in the middle of a backup
		c.expectAfter(2*time.Minute, [3]int{3, 1, 0})
		c.start(0)
		c.set(func() { c.takes, c.fault = 0, errors.New("disk full") })
		c.expectAfter(10*time.Minute, [3]int{3, 1, 0})
		if r := second.Report(); r.GetHolder() != 2 || !strings.Contains(r.GetError(), "disk full") {
			t.Errorf("after a failure the node reports %v", r)
		}
		c.set(func() { c.fault = nil })
		c.expectAfter(retryAfter, [3]int{3, 2, 0})
		if r := second.Report(); r.GetError() != "" {
			t.Errorf("after a success the node reports %v", r)
		}

		// A restored cluster has the record of the old one, but no backup of its own.
		second.Close()
		c.set(func() { c.view.Cluster = "restored" })
		c.start(2)
		c.expectAfter(time.Second, [3]int{3, 2, 1})
	})
}

// A backup from a clock that ran ahead takes no place from the others. It stays, because the clock
// that is wrong may be the present one.
func TestPruningSkipsTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, id := t.TempDir(), ident.RandomPart()
		s := series{Directory(dir), "cluster-1", nil}
		names := []string{s.name(time.Now().AddDate(1, 0, 0), id)}
		_, err := saveAs(t.Context(), id, s.root.Sub(names[0]), "", streamOf(s.cluster, 0), io.Discard)
		must(t, err)
		for range 3 {
			time.Sleep(time.Hour)
			made, err := s.extend(t.Context(), Schedule{Every: time.Hour, Keep: 2}, streamOf(s.cluster, 0))
			must(t, err)
			names = append(names, made.name)
		}
		for i, want := range []bool{true, false, true, true} {
			if exists(dir, names[i]) != want {
				t.Errorf("%s exists: %v", names[i], !want)
			}
		}
	})
}
