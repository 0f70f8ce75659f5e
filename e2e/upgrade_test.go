//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

const levelOfLastRelease = 12

// An operator upgrades three nodes of the last release one by one while devices talk, rolls one
// back, upgrades it again and finalizes. No message may be lost, repeated or reordered. Finalize must
// wait for every node, and then the released binary must be kept out.
func TestClusterUpgrade(t *testing.T) {
	t.Parallel()
	old, current := running(lastRelease(t).server(t)), running(binary(t))
	tooOld := fmt.Sprint("supports only level ", levelOfLastRelease)
	c := &cluster{t: t, begin: old}
	for range 3 {
		// Frequent checkpoints make each binary read the other's Badger rows, not only its log.
		c.add("--shards", "8", "--checkpoint-every", "500ms")
	}
	c.awaitReplicated()
	tokens := c.people(1, "founder", "member") // waits until leadership stops moving
	d := &director{t: t, server: c.nodes[0], rng: rand.New(rand.NewPCG(seedtest.Seed(t), 4))}
	d.cast(6, 2)
	d.castListeners()
	d.castOn(c)
	stop := d.action()

	restartAs := func(s *server, begin func(*exec.Cmd) error, end func(), whileDown func()) {
		t.Helper()
		d.talkOn()
		end()
		d.talkOn()
		whileDown()
		s.begin = begin
		s.restart()
		c.awaitReplicated()
		d.talkOn()
		d.judge("a restart")
	}
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	for _, s := range c.nodes {
		restartAs(s, current, s.stop, func() {})
		if !strings.Contains(s.logTail(), "rookery ctl upgrade finalize") {
			t.Error("an upgraded node does not log that the level can be raised")
		}
	}
	first.expectUpgradeStatus("Every node supports level")

	// The second node has advertised the new level. That must count neither while it is
	// down nor after its rollback, and the refusals must leave the rollback possible.
	restartAs(second, old, second.kill, func() {
		first.ctlFails(fmt.Sprintf("node 2 (%s) is unreachable", second.flag("--peer")), "upgrade", "finalize")
	})
	third.ctlFails(fmt.Sprintf("node 2 (%s) %s", second.flag("--peer"), tooOld), "upgrade", "finalize")
	third.expectUpgradeStatus(tooOld)
	for _, s := range c.nodes {
		s.expectRecorded(levelOfLastRelease)
	}
	restartAs(second, current, second.stop, func() {})

	// A gateway holds no data, and blocks the level all the same.
	gateway := c.add("--roles", "gateway")
	first.ctlFails(fmt.Sprintf("node 4 (%s) %s", gateway.flag("--peer"), tooOld), "upgrade", "finalize")
	// A gateway of this version works beside it, and can be rolled back although it has no log.
	c.begin = current
	light := c.add("--roles", "gateway")
	c.begin = old
	gateway.awaitListed(tokens["founder/1"], light, true)
	light.awaitListed(tokens["founder/1"], gateway, true)
	for _, version := range []func(*exec.Cmd) error{old, current} {
		light.stop()
		light.begin = version
		light.restart()
	}
	restartAs(gateway, current, gateway.stop, func() {})

	d.talkOn()
	gateway.ctl("upgrade", "finalize")
	for _, s := range c.nodes {
		s.expectRecorded(levelOfLastRelease + 1)
		s.awaitNewestLevel()
	}
	second.ctl("upgrade", "finalize")
	gateway.awaitLinks(3)
	expectGroupChat(gateway, third, tokens["founder/1"], tokens["member/1"])

	restartAs(second, current, second.kill, func() {
		identity := second.identity()
		second.begin = old
		second.start()
		d.awaitEnd(second, 1, fmt.Sprint("this version supports up to level ", levelOfLastRelease))
		if !bytes.Equal(second.identity(), identity) {
			t.Error("the released binary changed a directory that it refused")
		}
	})

	joiner := newServer(t, "--join", c.seeds[0])
	joiner.begin = old
	joiner.start()
	d.awaitEnd(joiner, 1, "the node is too old for the cluster")
	if st, text, err := first.status(); err != nil || len(st.Members) != len(c.nodes) {
		t.Errorf("after the refused joiner: %v %s", err, text)
	}
	joiner.begin = current
	joiner.restart()
	joiner.expectRecorded(levelOfLastRelease + 1)
	joiner.awaitNewestLevel()

	d.talkOn()
	d.settle()
	stop()
	d.judgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", d.count.sents.Load(), d.count.delivers.Load(), d.count.welcomes.Load())
}

const newGroup = `{"name":"Upgraded","members":["member"]}`

// expectGroupChat creates a group and sends to it over a WebSocket. The message must reach
// the member, who asks another node.
func expectGroupChat(s, other *server, founder, member string) {
	t := s.t
	t.Helper()
	var group string
	eventually(t, "a group is created", func() error {
		status, body := s.rest("POST /v1/groups", founder, newGroup)
		if status != http.StatusCreated || body["memberCount"] != 2.0 {
			return fmt.Errorf("%d %v", status, body)
		}
		group, _ = body["group"].(string)
		return nil
	})
	id := newID()
	eventually(t, "a send to the group is accepted", func() error {
		conn, _, err := s.hello(founder)
		if err != nil {
			return err
		}
		defer conn.CloseNow()
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		err = conn.Write(ctx, websocket.MessageText, fmt.Appendf(nil, `{"send":{"id":%q,"to":{"group":%q}}}`, id, group))
		for text := []byte(nil); err == nil && !bytes.Contains(text, []byte(`{"sent":`)); {
			if _, text, err = conn.Read(ctx); bytes.Contains(text, []byte(`{"error":`)) {
				return errors.New(string(text))
			}
		}
		return err
	})
	eventually(t, "the member has the message", func() error {
		if status, body := other.rest("GET /v1/messages", member, ""); !strings.Contains(fmt.Sprint(body["messages"]), id) {
			return fmt.Errorf("%d %v", status, body)
		}
		return nil
	})
}

func (s *server) flag(name string) string { return s.args[slices.Index(s.args, name)+1] }

func (s *server) identity() []byte {
	s.t.Helper()
	data, err := os.ReadFile(filepath.Join(s.flag("--data"), "identity"))
	if err != nil {
		s.t.Fatal(err)
	}
	return data
}

func (s *server) expectRecorded(want int) {
	s.t.Helper()
	var id struct{ Level int }
	if err := json.Unmarshal(s.identity(), &id); err != nil || id.Level != want {
		s.t.Errorf("the data directory has recorded level %d, want %d (%v)", id.Level, want, err)
	}
}

func (s *server) expectUpgradeStatus(want string) {
	s.t.Helper()
	if text, err := s.operator([]string{"upgrade", "status"}); err != nil || !strings.Contains(text, want) {
		s.t.Errorf("ctl upgrade status: %v, want %q in:\n%s", err, want, text)
	}
}

func (s *server) awaitNewestLevel() {
	s.t.Helper()
	newest, err := s.measure("rookery_cluster_feature_level_supported")
	if err != nil || newest == 0 {
		s.t.Fatalf("supported level: %v, %v", newest, err)
	}
	eventually(s.t, "the newest level is active", func() error { return s.metric("rookery_cluster_feature_level", newest) })
}
