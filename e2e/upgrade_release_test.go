//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The feature levels from which a release has what the tests below use (docs/upgrading.md).
const (
	levelOfGroups  = 2
	levelOfMedia   = 4
	levelOfKeys    = 6
	levelOfHistory = 8
)

// An operator upgrades three nodes of the last release one by one, rolls all of them back, upgrades
// them again and finalizes. Meanwhile clients use every feature that the release has, and lose nothing.
func TestUpgradeFromLastRelease(t *testing.T) {
	u := startUpgrade(t, lastRelease(t))
	stop := u.action()
	u.rollForthAndBack()
	u.finalize(stop)
}

// The same holds for a cluster that runs the last release, and was never finalized after release 0.5.
func TestUpgradeFromLastReleaseBelowItsLevel(t *testing.T) {
	u := startUpgrade(t, "0.5")
	stop := u.action()
	u.cluster.restartAllAs(lastRelease(t).server(t))
	u.talk("unfinalized")
	u.rollForthAndBack()
	u.finalize(stop)
}

// An operator may skip releases, and then stops the whole cluster. Here its nodes crash instead, so that the
// current binary has to replay the release's log.
func TestUpgradeFromEarlierReleases(t *testing.T) {
	all := releases(t)
	for _, r := range all[:len(all)-1] {
		t.Run(string(r), func(t *testing.T) {
			u := startUpgrade(t, r)
			stop := u.action()
			u.talk("released")
			u.cluster.restartAllAs(binary(t))
			u.finalize(stop)
		})
	}
}

// An operator upgrades one node of an older cluster, as `apt upgrade` does. That node says what it waits
// for, the others go on, and the cluster rises once the operator has done as told.
func TestUpgradedNodeWaitsForOlderOnes(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, begin: running(release("0.5").server(t))}
	for range 3 {
		c.add("--shards", "4")
	}
	c.awaitReplicated()
	tokens := c.people(1, "founder", "member")

	last := c.nodes[2]
	last.stop()
	before := len(last.logged())
	saysUp := func() bool { return strings.Contains(last.logged()[before:], "Rookery is up") }
	last.begin = running(binary(t))
	last.start()
	last.awaitLogged("Waiting to serve")
	last.awaitStatus("waits until its cluster has risen from feature level 10")
	eventually(t, "the log names the old members", func() error {
		if log := last.logTail(); !strings.Contains(log, "waits for members that run release 0.6 or older") {
			return errors.New(log)
		}
		return nil
	})
	expectGroupChat(c.nodes[0], c.nodes[1], tokens["founder/1"], tokens["member/1"])
	if saysUp() {
		t.Error("the waiting node says that it is up")
	}

	c.restartAllAs(binary(t))
	expectGroupChat(last, c.nodes[0], tokens["founder/1"], tokens["member/1"])
	eventually(t, "the node says that it is up", func() error {
		if !saysUp() {
			return errors.New(last.logTail())
		}
		return nil
	})
}

// rollForthAndBack upgrades the nodes of the last release one by one, rolls them back, and upgrades them again.
func (u *upgrade) rollForthAndBack() {
	old, current := running(lastRelease(u.t).server(u.t)), running(binary(u.t))
	for _, s := range u.nodes {
		u.replace(s, s.stop, current, "upgrade")
	}
	for _, s := range u.nodes {
		u.replace(s, s.stop, old, "rollback")
	}
	// After a crash, the current binary has to replay a log that the release wrote.
	for _, s := range u.nodes {
		u.replace(s, s.kill, current, "second-upgrade")
	}
}

// finalize ends an upgrade, stops the clients, and checks all that they have seen.
func (u *upgrade) finalize(stop func()) {
	u.talk("before-finalize")
	u.nodes[1].ctl("upgrade", "finalize")
	for _, s := range u.nodes {
		s.awaitNewestLevel()
	}
	u.nodes[0].awaitStatus("time-to-live is 720h0m0s, not its own 696h0m0s") // no node has restarted since
	u.talk("after-finalize")
	u.replace(u.nodes[0], u.nodes[0].kill, running(binary(u.t)), "crash")

	u.settle()
	stop()
	u.judgeTraffic()
	u.expectEveryFeature()
}

// upgrade is a cluster that began as a release, and its clients.
type upgrade struct {
	*director
	nodes   []*server
	cluster *cluster
	level   float64           // the release's feature level
	tokens  map[string]string // of two users who stay idle until the end

	encrypted *encryptedChat // nil while the cluster has no key directory
}

// startUpgrade starts three nodes of a release, and a client for each feature that it has.
func startUpgrade(t *testing.T, r release) *upgrade {
	c := &cluster{t: t, begin: running(r.server(t))}
	for _, timeToLive := range []string{"720h", "720h", "696h"} {
		// Frequent checkpoints make each binary read the other's Badger rows, not only its log.
		s := c.add("--shards", "8", "--checkpoint-every", "500ms", "--time-to-live", timeToLive)
		s.front = "http://" + s.address // a release need not match today's openapi.yaml
	}
	c.awaitReplicated()
	first := c.nodes[0]
	u := &upgrade{
		director: &director{t: t, server: first, rng: rand.New(rand.NewPCG(seedtest.Seed(t), 8))},
		nodes:    c.nodes,
		cluster:  c,
		tokens:   c.people(1, "founder", "member"),
	}
	if r != firstRelease {
		var err error
		if u.level, err = first.measure("rookery_cluster_feature_level"); err != nil {
			t.Fatal(err)
		}
	}

	if u.level >= levelOfHistory {
		u.keepHistory()
	}
	u.cast(6, 2)
	u.castListeners()
	u.castOn(c)
	if u.level >= levelOfGroups {
		u.castGroup(c.nodes...)
	}
	if u.level >= levelOfMedia {
		u.castUploader(c.nodes...)
	}
	if u.level >= levelOfKeys {
		u.castClaimers(c.people, c.nodes...)
		newer := currentProgram(t, "talker")
		if r == outdatedSDK { // the current SDK cannot log in to that release's server
			newer = oldestEncrypting.program(t, "talker")
		}
		u.encrypted = startEncryptedChat(c, r.program(t, "talker"), newer)
		if r == outdatedSDK { // what it has sent still waits for Otto
			u.encrypted.olga.update(newer)
		}
	}
	return u
}

// keepHistory turns history on, and waits until every node tells its clients so.
func (u *upgrade) keepHistory() {
	u.nodes[0].set("history", "90d")
	for _, s := range u.nodes {
		eventually(u.t, "history is on", func() error {
			_, err := readKept(u.t, s.client(u.tokens["founder/1"]), "member")
			return err
		})
	}
}

// replace ends a node and starts another binary in its place, as docs/operators/upgrade.md says.
func (u *upgrade) replace(s *server, end func(), begin func(*exec.Cmd) error, step string) {
	u.t.Helper()
	step = fmt.Sprintf("%s-of-%s", step, s.address)
	u.t.Log(step)

	u.talkOn()
	end()
	u.talkOn()

	s.begin = begin
	s.restart()
	s.ctl("status", "--check", "--wait", "1m")
	u.talk(step)
}

// talk has all clients send more, and checks what they have seen so far.
func (u *upgrade) talk(step string) {
	u.t.Helper()
	u.talkOn()
	for _, p := range u.rest {
		p.more(2)
	}
	if u.encrypted != nil {
		u.encrypted.talk(step)
	}
	u.judge(step)
}

// judgeTraffic checks all that the clients did, once they have stopped.
func (u *upgrade) judgeTraffic() {
	u.judgeAtRest()
	u.t.Logf("%d sent, %d delivered, %d connections", u.count.sents.Load(), u.count.delivers.Load(), u.count.welcomes.Load())
	if u.level >= levelOfGroups {
		u.reportGroup()
	}
	if u.level >= levelOfMedia {
		u.judgeMedia()
	}
	if u.level >= levelOfKeys {
		u.reportClaims()
		u.encrypted.expectBacklog()
	}
	if u.level >= levelOfHistory {
		u.judgeKept()
	}
}

// expectEveryFeature checks that the release's users also get the features which it lacked.
func (u *upgrade) expectEveryFeature() {
	here, there := u.nodes[0], u.nodes[2]
	founder, member := u.tokens["founder/1"], u.tokens["member/1"]
	expectGroupChat(here, there, founder, member)

	file := here.mediaClient(founder).uploadText("a file")
	there.mediaClient(member).expect(file, []byte("a file"))

	u.keepHistory()
	here.client(founder).send(u.t, "member", "kept")
	there.groupDevice(u.t, member).expectKept("founder", "kept")

	if u.encrypted == nil {
		current := currentProgram(u.t, "talker")
		startEncryptedChat(u.cluster, current, current).talk("at-last")
	}
}

// encryptedChat is three people in an encrypted group, each on another node. Olga has the release's
// SDK, and Nina a newer one. Otto has the release's too, and is offline from the start.
type encryptedChat struct {
	olga, nina, otto *talker
	group            string
	backlog          []string // the texts that wait for Otto
}

func startEncryptedChat(c *cluster, releasedTalker, newerTalker string) *encryptedChat {
	join := func(s *server, user, program string) *talker {
		register(c.t, s, user, "correct horse")
		return newTalker(c.t, s, user, program)
	}
	chat := &encryptedChat{
		olga: join(c.nodes[0], "olga", releasedTalker),
		nina: join(c.nodes[1], "nina", newerTalker),
		otto: join(c.nodes[2], "otto", releasedTalker),
	}
	chat.group = chat.olga.do("create", "nina", "otto")
	chat.otto.tells(chat.group, "goodbye", chat.olga, chat.nina)
	chat.otto.stop()

	chat.talk("at-first")
	return chat
}

// talk has Olga and Nina write to each other, to the group and to Otto.
func (c *encryptedChat) talk(step string) {
	c.olga.t.Helper()
	for _, pair := range [][2]*talker{{c.olga, c.nina}, {c.nina, c.olga}} {
		writer, reader := pair[0], pair[1]
		text := step + "-from-" + writer.user
		writer.tells(reader.user, text, reader)
		writer.tells(c.group, text+"-to-all", reader)
		writer.tells("otto", text+"-to-otto")
		c.backlog = append(c.backlog, text+"-to-all", text+"-to-otto")
	}
}

// expectBacklog has Otto return with the current SDK, and read all that waited for him. The
// senders are offline then, so that no repair can hide a message or a key that was lost.
func (c *encryptedChat) expectBacklog() {
	c.olga.stop()
	c.nina.stop()
	c.otto.program = currentProgram(c.otto.t, "talker")
	c.otto.start()
	c.otto.readsInAnyOrder(c.backlog...)
}
