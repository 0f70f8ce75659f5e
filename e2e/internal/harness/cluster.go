//go:build linux

package harness

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Cluster is several nodes of the real binary on loopback, each with its own data directory. The first node created the cluster,
// and the other nodes joined it.
type Cluster struct {
	T     *testing.T
	Nodes []*Server
	Seeds []string              // gossip addresses
	Begin func(*exec.Cmd) error // if set, starts the next node that is added

	DefaultRegistration bool // see Server.DefaultRegistration
}

// StartCluster starts n nodes and waits until each shard has three replicas.
func StartCluster(t *testing.T, n int, more ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	for range n {
		c.Add(more...)
	}
	c.AwaitReplicated()
	return c
}

// Add starts another node, and waits until it is ready.
func (c *Cluster) Add(more ...string) *Server {
	c.T.Helper()
	gossip := FreeAddress(c.T)
	flags := append([]string{"--gossip", gossip, "--peer", FreeAddress(c.T)}, more...)
	if len(c.Seeds) > 0 {
		flags = append(flags, "--join", c.Seeds[0])
	}
	s := NewServer(c.T, flags...)
	s.DefaultRegistration = c.DefaultRegistration
	if c.Begin != nil {
		s.Begin = c.Begin
	}
	c.Nodes, c.Seeds = append(c.Nodes, s), append(c.Seeds, gossip)
	s.Restart()
	return s
}

// AwaitReplicated waits until a running node reports that every shard is fully replicated. A joining node copies dozens
// of shards, so the timeout restarts whenever one more shard has its wanted replicas.
func (c *Cluster) AwaitReplicated() time.Duration {
	c.T.Helper()
	began := time.Now()
	var best ClusterStatus
	for !best.FullyReplicated {
		Eventually(c.T, "every shard has its replicas", func() error {
			running := slices.IndexFunc(c.Nodes, (*Server).Alive)
			if running < 0 {
				return errors.New("no node is running")
			}
			st, text, err := c.Nodes[running].Status()
			if err != nil {
				return err
			}

			if !st.FullyReplicated && st.GroupsInPlace() <= best.GroupsInPlace() {
				return errors.New(text)
			}
			best = st
			return nil
		})
	}
	return time.Since(began)
}

// RestartAllAs stops every node, and then starts them with another binary.
func (c *Cluster) RestartAllAs(program string) {
	c.T.Helper()
	for _, s := range c.Nodes {
		s.Kill()
	}
	for _, s := range c.Nodes {
		s.Begin = Running(program)
		s.Start()
	}
	for _, s := range c.Nodes {
		s.WaitReady()
	}
}

// WithFolderOf prepares a node whose certificate comes from the CA in a removed node's tls folder. If victim is not
// nil, the new node gets the victim's id and data. The victim must be stopped.
func WithFolderOf(t *testing.T, removed, seed, victim *Server) *Server {
	t.Helper()
	s := NewServer(t, "--gossip", FreeAddress(t), "--peer", FreeAddress(t), "--join", seed.Flag("--gossip"), "--shards=2")
	if victim != nil {
		if err := errors.Join(os.CopyFS(s.Flag("--data"), os.DirFS(victim.Flag("--data"))), os.RemoveAll(s.TLSFile(""))); err != nil {
			t.Fatal(err)
		}
	}

	mint := exec.Command(Binary(), "tls", "node", "--data", s.Flag("--data"), "--ca", removed.TLSFile(""))
	if out, err := mint.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

// ExpectShutOut starts a node that WithFolderOf has prepared, and checks that the cluster refuses to admit the node.
func (s *Server) ExpectShutOut() {
	s.T.Helper()
	// The stored view has the victim's address. With that view, the node would detect that it is a clone, and stop by
	// itself.
	if err := os.RemoveAll(filepath.Join(s.Flag("--data"), "view")); err != nil {
		s.T.Fatal(err)
	}
	before := len(s.Logged())
	s.Start()
	Eventually(s.T, "the node is refused", func() error {
		log := s.Logged()[before:]
		if strings.Contains(log, "this node is a member") {
			s.T.Fatal("the node was admitted")
		}
		if !strings.Contains(log, "the cluster does not know this node's key") {
			return errors.New("it has not logged a refusal")
		}
		return nil
	})
}

// FirstOfTokenCluster prepares a node with --init-cluster, and returns its peer address.
func FirstOfTokenCluster(t *testing.T, more ...string) (*Server, string) {
	peer := FreeAddress(t)
	return NewServer(t, append(more, "--shards=2", "--init-cluster", FreeAddress(t), "--peer", peer)...), peer
}

// Joiner prepares a node with a join token.
func Joiner(t *testing.T, token string, more ...string) *Server {
	return NewServer(t, append(more, "--gossip", FreeAddress(t), "--peer", FreeAddress(t), "--join-token", token)...)
}

// ClusterIn starts the first node of a restored cluster.
func ClusterIn(t *testing.T, data string) *Cluster {
	gossip := FreeAddress(t)
	s := NewServerIn(t, data, "--gossip", gossip, "--peer", FreeAddress(t))
	s.Restart()
	return &Cluster{T: t, Nodes: []*Server{s}, Seeds: []string{gossip}}
}

// TLSFile returns the path of a file in the node's tls folder.
func (s *Server) TLSFile(name string) string {
	return filepath.Join(s.Args[slices.Index(s.Args, "--data")+1], "tls", name)
}

// MoveTimeout is how long a node's replicas may take to move to other nodes.
const MoveTimeout = 3 * WaitTimeout
