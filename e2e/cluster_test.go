//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// cluster is several nodes of the real binary on loopback, each with a data
// directory of its own. The first made the cluster, the others joined it.
type cluster struct {
	t     *testing.T
	nodes []*server
	seeds []string              // gossip addresses
	begin func(*exec.Cmd) error // if set, starts the next node that is added
}

// startCluster starts n nodes and waits until each shard has three replicas.
func startCluster(t *testing.T, n int, more ...string) *cluster {
	t.Helper()
	c := &cluster{t: t}
	for range n {
		c.add(more...)
	}
	c.awaitReplicated()
	return c
}

// add a node and wait until it is ready.
func (c *cluster) add(more ...string) *server {
	c.t.Helper()
	gossip := freeAddress(c.t)
	flags := append([]string{"--gossip", gossip, "--peer", freeAddress(c.t)}, more...)
	if len(c.seeds) > 0 {
		flags = append(flags, "--join", c.seeds[0])
	}
	s := newServer(c.t, flags...)
	if c.begin != nil {
		s.begin = c.begin
	}
	c.nodes, c.seeds = append(c.nodes, s), append(c.seeds, gossip)
	s.restart()
	return s
}

// clusterStatus is the part of `rookery ctl status --json` that the tests use.
type clusterStatus struct {
	FullyReplicated bool           `json:"fullyReplicated"`
	Members         []memberStatus `json:"members"`
	Groups          []groupStatus  `json:"groups"`
}

type memberStatus struct {
	Node   string `json:"node"`
	State  string `json:"state"`
	Groups int    `json:"groups"`
}

type groupStatus struct {
	Leader   int   `json:"leader"`
	Wanted   []int `json:"wanted"`
	Replicas []struct {
		Number int `json:"number"`
	} `json:"replicas"`
}

// groupsInPlace counts the groups whose replicas are exactly the wanted ones.
func (st clusterStatus) groupsInPlace() (count int) {
	for _, g := range st.Groups {
		inPlace := len(g.Replicas) == len(g.Wanted)
		for _, replica := range g.Replicas {
			inPlace = inPlace && slices.Contains(g.Wanted, replica.Number)
		}
		if inPlace {
			count++
		}
	}
	return count
}

// state returns a node's state, or "" if it is not a member.
func (st clusterStatus) state(node string) string {
	for _, m := range st.Members {
		if m.Node == node {
			return m.State
		}
	}
	return ""
}

// replicas returns the largest replica count of any Raft group.
func (st clusterStatus) replicas() (most int) {
	for _, g := range st.Groups {
		most = max(most, len(g.Replicas))
	}
	return most
}

// holds reports whether a node has any replica.
func (st clusterStatus) holds(node string) bool {
	return slices.ContainsFunc(st.Members, func(m memberStatus) bool { return m.Node == node && m.Groups > 0 })
}

// status runs `rookery ctl status`.
func (s *server) status() (st clusterStatus, text string, err error) {
	out, err := exec.Command(binary(s.t), "ctl", "--admin", s.adminAddress(), "status", "--json").CombinedOutput()
	if err != nil {
		return st, string(out), fmt.Errorf("ctl status: %w: %s", err, out)
	}
	return st, string(out), json.Unmarshal(out, &st)
}

// awaitStatus waits until the output of `ctl status` has a text.
func (s *server) awaitStatus(want string) {
	s.t.Helper()
	eventually(s.t, "the status says "+want, func() error {
		if _, text, err := s.status(); err != nil || !strings.Contains(text, want) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
}

func (s *server) adminAddress() string { return s.args[slices.Index(s.args, "--admin")+1] }

// awaitReplicated waits until a running node reports that every shard is fully replicated.
// A join copies dozens of shards, so the timeout starts again whenever one more is in place.
func (c *cluster) awaitReplicated() time.Duration {
	c.t.Helper()
	began := time.Now()
	var best clusterStatus
	for !best.FullyReplicated {
		eventually(c.t, "every shard has its replicas", func() error {
			running := slices.IndexFunc(c.nodes, (*server).alive)
			if running < 0 {
				return errors.New("no node is running")
			}
			st, text, err := c.nodes[running].status()
			if err != nil {
				return err
			}

			if !st.FullyReplicated && st.groupsInPlace() <= best.groupsInPlace() {
				return errors.New(text)
			}
			best = st
			return nil
		})
	}
	return time.Since(began)
}

// people creates users through the first node, once every Raft group has its intended leader.
// Replication finishes earlier, and a shard may refuse a new user or device during a leadership
// transfer.
func (c *cluster) people(devices int, users ...string) map[string]string {
	c.t.Helper()
	eventually(c.t, "leadership has been handed over", func() error {
		st, text, err := c.nodes[0].status()
		if err == nil && slices.ContainsFunc(st.Groups, func(g groupStatus) bool { return len(g.Wanted) == 0 || g.Leader != g.Wanted[0] }) {
			err = errors.New(text)
		}
		return err
	})
	return c.nodes[0].people(devices, users...)
}

// Soon after a third node joins, every shard has three replicas.
func TestClusterForms(t *testing.T) {
	c := &cluster{t: t}
	for range 3 {
		c.add()
	}
	took := c.awaitReplicated()
	t.Logf("fully replicated %v after the third node was ready", took.Round(time.Millisecond))
	if took > 20*time.Second {
		t.Errorf("an empty cluster took %v to have three replicas of everything", took)
	}
	tokens := c.people(1, "alice", "bob")

	// A gateway-only node stores nothing, and a data-only node accepts no clients.
	gate, dataNode := c.add("--roles", "gateway"), c.add("--roles", "data")
	if sent := gate.client(tokens["alice/1"]).send(t, "bob", "hello"); sent.Order != 1 {
		t.Errorf("through the gateway: %+v", sent)
	}
	if code, answer := dataNode.rest("GET /v1/users/alice", tokens["alice/1"], ""); code != http.StatusServiceUnavailable || !strings.Contains(fmt.Sprint(answer["detail"]), "takes no clients") {
		t.Errorf("REST on the data node: %d %v", code, answer)
	}
	if _, _, err := dataNode.hello(tokens["alice/1"]); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("WebSocket on the data node: %v", err)
	}
	eventually(t, "/v1/nodes lists the gateway but not the data node", func() error {
		_, answer := dataNode.rest("GET /v1/nodes", tokens["alice/1"], "")
		if named := fmt.Sprint(answer); !strings.Contains(named, gate.address) || strings.Contains(named, dataNode.address) {
			return errors.New(named)
		}
		return nil
	})
	st, _, err := gate.status()
	if err != nil || st.holds(gate.nodeID()) {
		t.Errorf("the gateway node holds replicas: %v", err)
	}
	eventually(t, "the data node holds replicas", func() error {
		if st, _, err := gate.status(); err != nil || !st.holds(dataNode.nodeID()) {
			return fmt.Errorf("none yet, %w", err)
		}
		return nil
	})
}

// castOn has the phones connect to any of the nodes.
func (d *director) castOn(c *cluster) {
	var urls []string
	for _, s := range c.nodes {
		urls = append(urls, s.ws())
	}
	for _, p := range d.phones {
		p.urls = urls
	}
}

// One of three nodes is repeatedly killed or paused while devices send through any node. No
// acknowledged message is lost, duplicated or reordered, and no receipt is early or lost.
func TestClusterLosesNodes(t *testing.T) {
	seed, rounds := seedtest.Seed(t), envInt(t, "E2E_CLUSTER_ROUNDS", 4) // three kills and one pause
	rng := rand.New(rand.NewPCG(seed, 1))
	c := startCluster(t, 3, unlimitedSends)
	d := &director{t: t, server: c.nodes[0], rng: rng}
	d.cast(6, 2)
	d.castListeners()
	d.castOn(c)
	every := castEverywhere(c)
	d.castClaimers(c.people, c.nodes...)
	stop := d.action()
	for round := range rounds {
		d.loseNode(c, round, every)
		d.judge(fmt.Sprintf("round %d", round))
	}
	d.settle()
	stop()
	d.judgeAtRest()
	t.Logf("%d nodes lost: %d sent, %d delivered, %d connections", rounds, d.count.sents.Load(), d.count.delivers.Load(), d.count.welcomes.Load())
	every.report(t)
	d.reportClaims()
}

// unlimitedSends lifts the send rate limit, for tests in which one client sends to every user at
// once and retries until accepted. That client would otherwise be throttled, and the test would
// measure the throttle.
const unlimitedSends = "--rate-sends=1000000/1000000"

// everywhere is a set of users that covers all shards, and one sender who writes to each of them.
type everywhere struct {
	users  []string
	tokens map[string]string
	took   map[string][]time.Duration
}

// castEverywhere creates enough users that almost every shard has one.
func castEverywhere(c *cluster) *everywhere {
	e := &everywhere{took: map[string][]time.Duration{}}
	for i := range 400 {
		e.users = append(e.users, fmt.Sprintf("every%d", i))
	}
	c.people(1, e.users...)
	e.tokens = c.people(1, "writer")
	return e
}

// recover waits until every shard has accepted a message sent through s, and records the time.
func (e *everywhere) recover(t *testing.T, how string, began time.Time, s *server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := e.accepted(ctx, s); err != nil {
		t.Fatal(err)
	}
	took := time.Since(began).Round(time.Millisecond)
	e.took[how] = append(e.took[how], took)
	t.Logf("every shard accepted %v after %s", took, how)
}

func (e *everywhere) report(t *testing.T) {
	t.Helper()
	for how, took := range e.took {
		slices.Sort(took)
		t.Logf("every shard accepted again after %s: median of %d %v, longest %v", how, len(took), took[len(took)/2], took[len(took)-1])
	}
}

// accepted sends a message to each user through s, and retries until all are accepted.
func (e *everywhere) accepted(ctx context.Context, s *server) error {
	open := map[string]string{} // user by message
	for _, u := range e.users {
		open[newID()] = u
	}
	var last error
	for len(open) > 0 {
		err := e.write(ctx, s, open)
		if ctx.Err() != nil {
			return fmt.Errorf("%d of %d users cannot be written to: %w; before that: %w", len(open), len(e.users), err, last)
		}
		last = err
		pauseProbe()
	}
	return nil
}

// write sends the open messages on one connection and deletes each from open when it is accepted.
// It returns when none is left or the connection ends.
func (e *everywhere) write(ctx context.Context, s *server, open map[string]string) error {
	conn, _, err := websocket.Dial(ctx, s.ws(), &websocket.DialOptions{Subprotocols: []string{"rookery.v1.json"}})
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	conn.SetReadLimit(1 << 20) // all the errors may arrive in one message
	text := helloText(e.tokens["writer/1"], 0)
	for id, user := range open {
		text += "\n" + sendText(2, id, user, "all well?")
	}
	for {
		if err := conn.Write(ctx, websocket.MessageText, []byte(text)); err != nil {
			return err
		}
		text = ""
		for text == "" {
			_, data, err := conn.Read(ctx)
			if err != nil {
				return err
			}
			frames, err := parseFrames(string(data))
			if err != nil {
				return err
			}
			for _, f := range frames {
				switch {
				case f.Sent != nil:
					delete(open, f.Sent.ID)
				case f.Error != nil && f.Error.ID == "":
					return errors.New(f.text) // the hello was refused
				case f.Error != nil && f.Error.Retryable:
					text += sendText(2, f.Error.ID, open[f.Error.ID], "all well?") + "\n"
				case f.Error != nil:
					return errors.New(f.text)
				}
			}
			if len(open) == 0 {
				return nil
			}
		}
		pauseProbe()
	}
}

// pauseProbe waits before a retry.
func pauseProbe() { <-time.NewTimer(30 * time.Millisecond).C }

// loseNode has every phone send messages, and kills or pauses one node meanwhile. The other nodes
// must continue without it.
func (d *director) loseNode(c *cluster, round int, every *everywhere) {
	d.t.Helper()
	total, sents := 0, d.count.sents.Load()
	for _, p := range d.phones {
		n := 2 + d.rng.IntN(16)
		total += n
		p.more(n)
	}
	d.await("sents", &d.count.sents, sents+1+d.rng.Int64N(int64(total/2)))
	i := d.rng.IntN(len(c.nodes))
	victim, witness := c.nodes[i], c.nodes[(i+1)%len(c.nodes)]
	how := "kill -9"
	if round%4 == 3 {
		how = "SIGSTOP"
		d.pauseNode(victim)
	} else {
		victim.kill()
	}
	began := time.Now()
	for _, p := range d.phones {
		p.more(4)
	}
	every.recover(d.t, how, began, witness)
	if victim.alive() {
		d.resumeNode(victim)
		victim.waitReady()
	} else {
		victim.restart()
	}
	c.awaitReplicated()
}

func (d *director) pauseNode(s *server) { d.signalNode(s, syscall.SIGSTOP) }

func (d *director) resumeNode(s *server) { d.signalNode(s, syscall.SIGCONT) }

func (d *director) signalNode(s *server, sig syscall.Signal) {
	d.t.Helper()
	if err := s.process.Process.Signal(sig); err != nil {
		d.t.Fatal(err)
	}
}

// A user can connect to any node and send to any user, wherever the actors are.
func TestClusterFromAnyNode(t *testing.T) {
	c := startHosts(t, newNetwork(t, 3), 3)
	var users []string
	for i := range 12 {
		users = append(users, fmt.Sprintf("u%d", i))
	}
	tokens := c.people(3, users...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	for i, user := range users {
		for n, s := range c.nodes {
			p := openProbe(t, ctx, s, tokens[fmt.Sprintf("%s/%d", user, n+1)])
			send := sendText(2, newID(), users[(i+1)%len(users)], "hello")
			p.say(ctx, send)
			p.until(ctx, func(f frame) bool {
				if f.Error != nil && f.Error.Retryable { // the last leadership transfers are still running
					t.Logf("sent again after %+v", f.Error)
					p.say(ctx, send)
				}
				return f.Sent != nil
			})
			p.conn.CloseNow()
		}
	}
}

// ask decodes the JSON at a path of the admin API.
func (s *server) ask(path string, into any) error {
	response, err := s.admin().Get("http://admin" + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(into)
}

// nodeID returns the node's id.
func (s *server) nodeID() string {
	s.t.Helper()
	var about struct{ Node string }
	if err := s.ask("/v1/about", &about); err != nil {
		s.t.Fatal(err)
	}
	return about.Node
}
