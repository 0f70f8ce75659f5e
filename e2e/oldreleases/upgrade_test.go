//go:build linux

package oldreleases

import (
	"errors"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// A rolling upgrade and its rollback also work for a cluster that runs the last release, but was never finalized after
// release 0.5.
func TestUpgradeFromLastReleaseBelowItsLevel(t *testing.T) {
	u := traffic.StartUpgrade(t, "0.5")
	stop := u.Action()
	u.Cluster.RestartAllAs(harness.LastRelease(t).Server(t))
	u.Talk("unfinalized")
	u.RollForthAndBack()
	u.Finalize(stop)
}

// An operator may skip releases, and then stops the whole cluster. Here its nodes crash instead, so that the
// current binary has to replay the release's log.
func TestUpgradeFromEarlierReleases(t *testing.T) {
	all := harness.Releases(t)
	for _, r := range all[:len(all)-1] {
		t.Run(string(r), func(t *testing.T) {
			u := traffic.StartUpgrade(t, r)
			stop := u.Action()
			u.Talk("released")
			u.Cluster.RestartAllAs(harness.Binary())
			u.Finalize(stop)
		})
	}
}

// An operator upgrades one node of an older cluster, as `apt upgrade` does. That node reports what it is waiting for,
// and the others keep serving. The feature level rises once the operator has upgraded all nodes.
func TestUpgradedNodeWaitsForOlderOnes(t *testing.T) {
	t.Parallel()
	c := &harness.Cluster{T: t, Begin: harness.Running(harness.Release("0.5").Server(t))}
	for range 3 {
		c.Add("--shards", "4")
	}
	c.AwaitReplicated()
	tokens := c.People(1, "founder", "member")

	last := c.Nodes[2]
	last.Stop()
	before := len(last.Logged())
	saysUp := func() bool { return strings.Contains(last.Logged()[before:], "Rookery is up") }
	last.Begin = harness.Running(harness.Binary())
	last.Start()
	last.AwaitLogged("Waiting to serve")
	last.AwaitStatus("is waiting for its cluster to be raised from feature level 10")
	last.AwaitLogged("peer is too old")
	harness.ExpectGroupChat(c.Nodes[0], c.Nodes[1], tokens["founder/1"], tokens["member/1"])
	if saysUp() {
		t.Error("the waiting node says that it is up")
	}

	c.RestartAllAs(harness.Binary())
	harness.ExpectGroupChat(last, c.Nodes[0], tokens["founder/1"], tokens["member/1"])
	harness.Eventually(t, "the node says that it is up", func() error {
		if !saysUp() {
			return errors.New(last.LogTail())
		}
		return nil
	})
}

// An upgraded node must refuse peers that run release 0.8, even though both run at the same feature level.
func TestUpgradedNodeRefusesRelease08(t *testing.T) {
	t.Parallel()
	old := harness.Running(harness.Release("0.8").Server(t))
	c := &harness.Cluster{T: t, Begin: old}
	for range 3 {
		c.Add("--shards", "2")
	}
	c.AwaitReplicated()
	tokens := c.People(1, "founder", "member")

	last := c.Nodes[2]
	last.Stop()
	last.Begin = harness.Running(harness.Binary())
	last.Start()
	last.AwaitLogged("peer is too old")
	last.AwaitStatus("stop every node that runs release 0.8 or older")
	harness.ExpectGroupChat(c.Nodes[0], c.Nodes[1], tokens["founder/1"], tokens["member/1"])

	last.Stop()
	last.Begin = old
	last.Restart()
	c.AwaitReplicated()
}
