//go:build e2e && linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The power is cut repeatedly while devices send. Unsynced pages, file sizes and names are lost at
// random, in the log, in Badger's mapped files and everywhere else. Every acknowledged message
// and upload survives. E2E_CUTS sets the number of cuts, and TEST_SEED replays a run.
func TestPowerCuts(t *testing.T) {
	cuts := envInt(t, "E2E_CUTS", 30)
	d, disk := onFaultDisk(t)
	d.castUploader(d.server)
	stop := d.action()
	for round := range cuts {
		d.life(round)
		d.server.kill()
		disk.cut([]faultfs.Keep{faultfs.Nothing, faultfs.Some, faultfs.Some, faultfs.Some}[d.rng.IntN(4)])
		d.server.restart()
		d.judge(fmt.Sprintf("cut %d", round))
	}
	d.settle()
	stop()
	d.judgeAtRest()
	d.judgeMedia()
	if d.report(cuts); d.checkpoints == 0 && cuts >= 20 {
		t.Error("no run is known to have written a checkpoint, so Badger's files were not tested")
	}
}

// faultDisk is a mounted faultfs with the server's data.
type faultDisk struct {
	*faultfs.Disk
	t       *testing.T
	dir     string
	unmount func() error
}

func (f *faultDisk) mount() {
	f.t.Helper()
	unmount, err := f.Mount(f.dir)
	if err != nil {
		f.t.Fatalf("%v (this test needs root and /dev/fuse)", err)
	}
	f.unmount = unmount
}

// cut simulates a power cut. The server must have exited.
func (f *faultDisk) cut(keep faultfs.Keep) {
	f.t.Helper()
	f.PowerCut(keep)
	if err := f.unmount(); err != nil {
		f.t.Fatal(err)
	}
	f.mount()
}

// newFaultDisk mounts a disk. It is unmounted after the cleanup of any server that is made later.
func newFaultDisk(t *testing.T, seed uint64) *faultDisk {
	t.Helper()
	f := &faultDisk{Disk: faultfs.New(seed), t: t, dir: t.TempDir()}
	f.mount()
	t.Cleanup(func() {
		f.SetFault(nil)
		if err := f.unmount(); err != nil {
			t.Error(err)
		}
	})
	return f
}

// onFaultDisk starts a server whose data is on a faultDisk, and creates its devices.
func onFaultDisk(t *testing.T) (*director, *faultDisk) {
	t.Helper()
	seed := seedtest.Seed(t)
	f := newFaultDisk(t, seed)
	s := newServerIn(t, filepath.Join(f.dir, "data"))
	s.start()
	s.waitReady()
	d := &director{t: t, server: s, rng: rand.New(rand.NewPCG(seed, 0))}
	d.cast(6, 2)
	return d, f
}

// life is the activity between two faults: every phone sends, and life returns at a random moment.
func (d *director) life(round int) {
	d.t.Helper()
	writes, erasing := d.writesCheckpoints(), d.erases()
	d.server.extra = []string{"--checkpoint-every", []string{"50ms", "400ms", "10m"}[d.rng.IntN(3)], "--hibernate-after", "10ms"}
	if d.rng.IntN(3) == 0 { // some runs hit the send rate limit
		d.server.extra = append(d.server.extra, "--rate-sends", "30/5")
	}
	d.sometimesErase(round)
	total, sents := 0, d.count.sents.Load()
	for _, p := range d.phones {
		n := 2 + d.rng.IntN(16)
		total += n
		p.more(n)
	}
	d.await("sents", &d.count.sents, sents+1+d.rng.Int64N(int64(total*3/4)))
	if writes && d.rng.IntN(2) == 0 {
		d.awaitCheckpoint() // the data must survive without the log
	}
	d.awaitErasure(erasing)
	moment := time.NewTimer(time.Duration(d.rng.IntN(60)) * time.Millisecond)
	<-moment.C
}
