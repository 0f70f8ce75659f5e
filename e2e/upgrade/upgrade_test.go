//go:build linux

package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

const levelOfLastRelease = 13

// An operator upgrades three nodes of the last release one by one while devices talk, rolls one
// back, upgrades it again and finalizes. No message may be lost, repeated or reordered. Finalize must
// wait for every node, and then the released binary must be kept out.
func TestClusterUpgrade(t *testing.T) {
	t.Parallel()
	skipWithoutNewLevel(t)
	old, current := harness.Running(harness.LastRelease(t).Server(t)), harness.Running(harness.Binary())
	tooOld := fmt.Sprint("supports only level ", levelOfLastRelease)
	c := &harness.Cluster{T: t, Begin: old}
	for range 3 {
		// Frequent checkpoints make each binary read the other's Badger rows, not only its log.
		c.Add("--shards", "8", "--checkpoint-every", "500ms")
	}
	c.AwaitReplicated()
	tokens := c.People(1, "founder", "member") // waits until leadership stops moving
	d := &traffic.Director{T: t, Server: c.Nodes[0], RNG: rand.New(rand.NewPCG(seedtest.Seed(t), 4))}
	d.Cast(6, 2)
	d.CastListeners()
	d.CastOn(c)
	stop := d.Action()

	restartAs := func(s *harness.Server, begin func(*exec.Cmd) error, end func(), whileDown func()) {
		t.Helper()
		d.TalkOn()
		end()
		d.TalkOn()
		whileDown()
		s.Begin = begin
		s.Restart()
		c.AwaitReplicated()
		d.TalkOn()
		d.Judge("a restart")
	}
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	for _, s := range c.Nodes {
		restartAs(s, current, s.Stop, func() {})
		if !strings.Contains(s.LogTail(), "rookery ctl upgrade finalize") {
			t.Error("an upgraded node does not log that the level can be raised")
		}
	}
	first.ExpectUpgradeStatus("Every node supports level")

	// The second node has advertised the new level. That must count neither while it is
	// down nor after its rollback, and the refusals must leave the rollback possible.
	restartAs(second, old, second.Kill, func() {
		first.CtlFails(fmt.Sprintf("node 2 (%s) is unreachable", second.Flag("--peer")), "upgrade", "finalize")
	})
	third.CtlFails(fmt.Sprintf("node 2 (%s) %s", second.Flag("--peer"), tooOld), "upgrade", "finalize")
	third.ExpectUpgradeStatus(tooOld)
	for _, s := range c.Nodes {
		expectRecorded(s, levelOfLastRelease)
	}
	restartAs(second, current, second.Stop, func() {})

	// A gateway that runs the last release stores no data, but still prevents the upgrade from being finalized.
	gateway := c.Add("--roles", "gateway")
	first.CtlFails(fmt.Sprintf("node 4 (%s) %s", gateway.Flag("--peer"), tooOld), "upgrade", "finalize")
	// A gateway of this version works beside it, and can be rolled back although it has no log.
	c.Begin = current
	light := c.Add("--roles", "gateway")
	c.Begin = old
	gateway.AwaitListed(tokens["founder/1"], light, true)
	light.AwaitListed(tokens["founder/1"], gateway, true)
	for _, version := range []func(*exec.Cmd) error{old, current} {
		light.Stop()
		light.Begin = version
		light.Restart()
	}
	restartAs(gateway, current, gateway.Stop, func() {})

	d.TalkOn()
	gateway.Ctl("upgrade", "finalize")
	for _, s := range c.Nodes {
		expectRecorded(s, levelOfLastRelease+1)
		s.AwaitNewestLevel()
	}
	second.Ctl("upgrade", "finalize")
	gateway.AwaitLinks(3)
	harness.ExpectGroupChat(gateway, third, tokens["founder/1"], tokens["member/1"])

	restartAs(second, current, second.Kill, func() {
		identity := identityOf(second)
		second.Begin = old
		second.Start()
		d.AwaitEnd(second, 1, fmt.Sprint("this version supports up to level ", levelOfLastRelease))
		if !bytes.Equal(identityOf(second), identity) {
			t.Error("the released binary changed a directory that it refused")
		}
	})

	joiner := harness.NewServer(t, "--join", c.Seeds[0])
	joiner.Begin = old
	joiner.Start()
	d.AwaitEnd(joiner, 1, "the node is too old for the cluster")
	if st, text, err := first.Status(); err != nil || len(st.Members) != len(c.Nodes) {
		t.Errorf("after the refused joiner: %v %s", err, text)
	}
	joiner.Begin = current
	joiner.Restart()
	expectRecorded(joiner, levelOfLastRelease+1)
	joiner.AwaitNewestLevel()

	d.TalkOn()
	d.Settle()
	stop()
	d.JudgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", d.Count.Sents.Load(), d.Count.Delivers.Load(), d.Count.Welcomes.Load())
}

// skipWithoutNewLevel skips a test of finalize if this binary has no feature level above the last release's.
func skipWithoutNewLevel(t *testing.T) {
	t.Helper()
	s := harness.StartServer(t, "--shards", "1")
	supported, err := s.Measure("rookery_cluster_feature_level_supported")
	if err != nil {
		t.Fatal(err)
	}
	s.Stop()
	if supported == levelOfLastRelease {
		t.Skip("this binary has no feature level above the last release's, so finalize has nothing to raise")
	}
}

func identityOf(s *harness.Server) []byte {
	s.T.Helper()
	data, err := os.ReadFile(filepath.Join(s.Flag("--data"), "identity"))
	if err != nil {
		s.T.Fatal(err)
	}
	return data
}

func expectRecorded(s *harness.Server, want int) {
	s.T.Helper()
	var id struct{ Level int }
	if err := json.Unmarshal(identityOf(s), &id); err != nil || id.Level != want {
		s.T.Errorf("the data directory has recorded level %d, want %d (%v)", id.Level, want, err)
	}
}
