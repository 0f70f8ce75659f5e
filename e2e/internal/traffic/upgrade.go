//go:build linux

package traffic

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The feature levels from which a release has what the tests below use (docs/upgrading.md).
const (
	levelOfGroups  = 2
	levelOfMedia   = 4
	levelOfKeys    = 6
	levelOfHistory = 8
)

// RollForthAndBack upgrades the nodes one by one from the last release, rolls them back, and upgrades them again.
func (u *Upgrade) RollForthAndBack() {
	old, current := harness.Running(harness.LastRelease(u.T).Server(u.T)), harness.Running(harness.Binary())
	for _, s := range u.nodes {
		u.replace(s, s.Stop, current, "upgrade")
	}
	for _, s := range u.nodes {
		u.replace(s, s.Stop, old, "rollback")
	}
	// After a crash, the current binary has to replay a log that the release wrote.
	for _, s := range u.nodes {
		u.replace(s, s.Kill, current, "second-upgrade")
	}
}

// Finalize ends an upgrade, stops the clients, and checks all that they have seen.
func (u *Upgrade) Finalize(stop func()) {
	u.Talk("before-finalize")
	u.nodes[1].Ctl("upgrade", "finalize")
	for _, s := range u.nodes {
		s.AwaitNewestLevel()
	}
	u.nodes[0].AwaitStatus("time-to-live is 720h0m0s, not its own 696h0m0s") // no node has restarted since
	u.Talk("after-finalize")
	u.replace(u.nodes[0], u.nodes[0].Kill, harness.Running(harness.Binary()), "crash")

	u.Settle()
	stop()
	u.judgeTraffic()
	u.expectEveryFeature()
}

// Upgrade is a cluster that started on an earlier release, and its clients.
type Upgrade struct {
	*Director
	nodes   []*harness.Server
	Cluster *harness.Cluster
	level   float64           // the release's feature level
	tokens  map[string]string // of two users who stay idle until the end

	encrypted *encryptedChat // nil while the cluster has no key directory
}

// StartUpgrade starts three nodes of a release, and a client for each feature that the release supports.
func StartUpgrade(t *testing.T, r harness.Release) *Upgrade {
	c := &harness.Cluster{T: t, Begin: harness.Running(r.Server(t))}
	for _, timeToLive := range []string{"720h", "720h", "696h"} {
		// Frequent checkpoints make each binary read the other's Badger rows, not only its log.
		s := c.Add("--shards", "8", "--checkpoint-every", "500ms", "--time-to-live", timeToLive)
		s.Front = "http://" + s.Address // a release need not match today's openapi.yaml
	}
	c.AwaitReplicated()
	first := c.Nodes[0]
	u := &Upgrade{
		Director: &Director{T: t, Server: first, RNG: rand.New(rand.NewPCG(seedtest.Seed(t), 8))},
		nodes:    c.Nodes,
		Cluster:  c,
		tokens:   c.People(1, "founder", "member"),
	}
	if r != harness.FirstRelease {
		var err error
		if u.level, err = first.Measure("rookery_cluster_feature_level"); err != nil {
			t.Fatal(err)
		}
	}

	if u.level >= levelOfHistory {
		u.keepHistory()
	}
	u.Cast(6, 2)
	u.CastListeners()
	u.CastOn(c)
	if u.level >= levelOfGroups {
		u.CastGroup(c.Nodes...)
	}
	if u.level >= levelOfMedia {
		u.CastUploader(c.Nodes...)
	}
	if u.level >= levelOfKeys {
		u.CastClaimers(c.People, c.Nodes...)
		newer := harness.CurrentProgram(t, "talker")
		if r == harness.OutdatedSDK { // the current SDK cannot log in to that release's server
			newer = harness.OldestEncrypting.Program(t, "talker")
		}
		u.encrypted = startEncryptedChat(c, r.Program(t, "talker"), newer)
		if r == harness.OutdatedSDK { // the messages that Olga sent with the outdated SDK are still queued for Otto
			u.encrypted.olga.Update(newer)
		}
	}
	return u
}

// keepHistory turns history on, and waits until every node tells its clients so.
func (u *Upgrade) keepHistory() {
	u.nodes[0].Set("history", "90d")
	for _, s := range u.nodes {
		harness.Eventually(u.T, "history is on", func() error {
			_, err := harness.ReadKept(u.T, s.Client(u.tokens["founder/1"]), "member")
			return err
		})
	}
}

// replace ends a node and starts another binary in its place, as docs/operators/upgrade.md says.
func (u *Upgrade) replace(s *harness.Server, end func(), begin func(*exec.Cmd) error, step string) {
	u.T.Helper()
	step = fmt.Sprintf("%s-of-%s", step, s.Address)
	u.T.Log(step)

	u.TalkOn()
	end()
	u.TalkOn()

	s.Begin = begin
	s.Restart()
	s.Ctl("status", "--check", "--wait", "1m")
	u.Talk(step)
}

// Talk has all clients send more, and checks what they have seen so far.
func (u *Upgrade) Talk(step string) {
	u.T.Helper()
	u.TalkOn()
	for _, p := range u.REST {
		p.More(2)
	}
	if u.encrypted != nil {
		u.encrypted.talk(step)
	}
	u.Judge(step)
}

// judgeTraffic checks all that the clients did, once they have stopped.
func (u *Upgrade) judgeTraffic() {
	u.JudgeAtRest()
	u.T.Logf("%d sent, %d delivered, %d connections", u.Count.Sents.Load(), u.Count.Delivers.Load(), u.Count.Welcomes.Load())
	if u.level >= levelOfGroups {
		u.ReportGroup()
	}
	if u.level >= levelOfMedia {
		u.JudgeMedia()
	}
	if u.level >= levelOfKeys {
		u.ReportClaims()
		u.encrypted.expectBacklog()
	}
	if u.level >= levelOfHistory {
		u.JudgeKept()
	}
}

// expectEveryFeature checks that the release's users also get the features which it lacked.
func (u *Upgrade) expectEveryFeature() {
	here, there := u.nodes[0], u.nodes[2]
	founder, member := u.tokens["founder/1"], u.tokens["member/1"]
	harness.ExpectGroupChat(here, there, founder, member)

	file := here.MediaClient(founder).UploadText("a file")
	there.MediaClient(member).Expect(file, []byte("a file"))

	u.keepHistory()
	here.Client(founder).Send(u.T, "member", "kept")
	there.GroupDevice(u.T, member).ExpectKept("founder", "kept")

	if u.encrypted == nil {
		current := harness.CurrentProgram(u.T, "talker")
		startEncryptedChat(u.Cluster, current, current).talk("at-last")
	}
}

// encryptedChat is three people in an encrypted group, each on another node. Olga has the release's
// SDK, and Nina a newer one. Otto has the release's too, and is offline from the start.
type encryptedChat struct {
	olga, nina, otto *harness.Talker
	group            string
	backlog          []string // the texts that wait for Otto
}

func startEncryptedChat(c *harness.Cluster, releasedTalker, newerTalker string) *encryptedChat {
	join := func(s *harness.Server, user, program string) *harness.Talker {
		harness.Register(c.T, s, user, "correct horse")
		return harness.NewTalker(c.T, s, user, program)
	}
	chat := &encryptedChat{
		olga: join(c.Nodes[0], "olga", releasedTalker),
		nina: join(c.Nodes[1], "nina", newerTalker),
		otto: join(c.Nodes[2], "otto", releasedTalker),
	}
	chat.group = chat.olga.Do("create", "nina", "otto")
	chat.otto.Tells(chat.group, "goodbye", chat.olga, chat.nina)
	chat.otto.Stop()

	chat.talk("at-first")
	return chat
}

// talk has Olga and Nina write to each other, to the group and to Otto.
func (c *encryptedChat) talk(step string) {
	c.olga.T.Helper()
	for _, pair := range [][2]*harness.Talker{{c.olga, c.nina}, {c.nina, c.olga}} {
		writer, reader := pair[0], pair[1]
		text := step + "-from-" + writer.User
		writer.Tells(reader.User, text, reader)
		writer.Tells(c.group, text+"-to-all", reader)
		writer.Tells("otto", text+"-to-otto")
		c.backlog = append(c.backlog, text+"-to-all", text+"-to-otto")
	}
}

// expectBacklog has Otto return with the current SDK, and read all that waited for him. The
// senders are offline then, so that no repair can hide a message or a key that was lost.
func (c *encryptedChat) expectBacklog() {
	c.olga.Stop()
	c.nina.Stop()
	c.otto.Program = harness.CurrentProgram(c.otto.T, "talker")
	c.otto.Start()
	c.otto.ReadsInAnyOrder(c.backlog...)
}
