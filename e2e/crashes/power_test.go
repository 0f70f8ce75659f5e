//go:build linux

package crashes

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The power is cut repeatedly while devices send. Unsynced pages, file sizes and names are lost at
// random, in the log, in Badger's mapped files and everywhere else. Every acknowledged message
// and upload survives. E2E_CUTS sets the number of cuts, and TEST_SEED replays a run.
func TestPowerCuts(t *testing.T) {
	cuts := harness.EnvInt(t, "E2E_CUTS", 30)
	d, disk := onFaultDisk(t)
	d.CastUploader(d.Server)
	stop := d.Action()
	for round := range cuts {
		oneLife(d, round)
		d.Server.Kill()
		disk.Cut([]faultfs.Keep{faultfs.Nothing, faultfs.Some, faultfs.Some, faultfs.Some}[d.RNG.IntN(4)])
		d.Server.Restart()
		d.Judge(fmt.Sprintf("cut %d", round))
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
	d.JudgeMedia()
	if reportCrashes(d, cuts); d.Checkpoints == 0 && cuts >= 20 {
		t.Error("no run is known to have written a checkpoint, so Badger's files were not tested")
	}
}

// onFaultDisk starts a server whose data is on a FaultDisk, and creates its devices.
func onFaultDisk(t *testing.T) (*traffic.Director, *harness.FaultDisk) {
	t.Helper()
	seed := seedtest.Seed(t)
	f := harness.NewFaultDisk(t, seed)
	s := harness.NewServerIn(t, filepath.Join(f.Dir, "data"))
	s.Start()
	s.WaitReady()
	d := &traffic.Director{T: t, Server: s, RNG: rand.New(rand.NewPCG(seed, 0))}
	d.Cast(6, 2)
	return d, f
}

// oneLife generates the traffic between two faults. It makes every phone send, and returns at a random moment.
func oneLife(d *traffic.Director, round int) {
	d.T.Helper()
	writes, erasing := writesCheckpoints(d), erases(d)
	d.Server.Extra = []string{"--checkpoint-every", []string{"50ms", "400ms", "10m"}[d.RNG.IntN(3)], "--hibernate-after", "10ms"}
	if d.RNG.IntN(3) == 0 { // some runs hit the send rate limit
		d.Server.Extra = append(d.Server.Extra, "--rate-sends", "30/5")
	}
	sometimesErase(d, round)
	total, sents := 0, d.Count.Sents.Load()
	for _, p := range d.Phones {
		n := 2 + d.RNG.IntN(16)
		total += n
		p.More(n)
	}
	d.Await("sents", &d.Count.Sents, sents+1+d.RNG.Int64N(int64(total*3/4)))
	if writes && d.RNG.IntN(2) == 0 {
		awaitCheckpoint(d) // the data must survive without the log
	}
	awaitErasure(d, erasing)
	moment := time.NewTimer(time.Duration(d.RNG.IntN(60)) * time.Millisecond)
	<-moment.C
}
