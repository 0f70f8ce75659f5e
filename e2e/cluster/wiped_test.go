//go:build linux

package cluster

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

func wipeNode(s *harness.Server) {
	s.T.Helper()
	if err := os.RemoveAll(s.Args[slices.Index(s.Args, "--data")+1]); err != nil {
		s.T.Fatal(err)
	}
}

// refusesToStart starts the node, which must exit with the reasons.
func refusesToStart(s *harness.Server, why ...string) {
	s.T.Helper()
	s.Start()
	for _, text := range why {
		(&traffic.Director{T: s.T}).AwaitEnd(s, 1, text)
	}
}

// A node that starts on an empty disk with its old flags must refuse to run as a second cluster, and must print
// instructions for rejoining the original cluster.
func TestClusterWipedNodes(t *testing.T) {
	t.Parallel()
	first, _ := harness.FirstOfTokenCluster(t)
	first.Restart()
	token := first.CtlOutput("join-token")
	second, third := harness.Joiner(t, token), harness.Joiner(t, token)
	second.Restart()
	third.Restart()
	(&harness.Cluster{T: t, Nodes: []*harness.Server{first}}).AwaitReplicated()
	first.CtlOutput("join-token", "revoke", token)

	first.Kill()
	wipeNode(first)
	refusesToStart(first, "refusing to create a second cluster", "--join-token")
	second.Kill()
	third.Kill()
	refusesToStart(first, "refusing to create a second cluster") // although nobody calls now

	// With all other members down, the wiped node cannot know that the cluster exists. It finds out when a member is
	// back.
	wipeNode(first)
	first.Restart()
	second.Start()
	third.Start()
	first.AwaitLogged("has created a second cluster")
	harness.Eventually(t, "the node is not ready", func() error {
		if code, _ := first.REST("GET /readyz", "", ""); code != http.StatusServiceUnavailable {
			return errors.New(http.StatusText(code))
		}
		return nil
	})
	first.CtlFails("second cluster", "join-token")
	first.Kill()
	refusesToStart(first, "refusing to serve a second cluster")

	second.WaitReady()
	wipeNode(first)
	first.Args[slices.Index(first.Args, "--init-cluster")] = "--gossip"
	first.Extra = []string{"--join-token", token}
	refusesToStart(first, "get a new token", "node remove") // as any later node does
	first.Extra = []string{"--join-token", second.CtlOutput("join-token")}
	first.Restart()
}

// In a cluster with a shared secret, a wiped first node also refuses to create a second cluster.
func TestClusterWipedNodeWithSecret(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(harness.NewID()), 0o600); err != nil {
		t.Fatal(err)
	}
	c := &harness.Cluster{T: t}
	first := c.Add("--cluster-secret-file", secret, "--shards=2")
	c.Add("--cluster-secret-file", secret)
	first.Kill()
	wipeNode(first)
	refusesToStart(first, "refusing to create a second cluster")
}

// callUntil calls the peer address under a TLS name, until the node has logged a text.
func callUntil(s *harness.Server, peer, logged, name string) {
	harness.Eventually(s.T, "the log says: "+logged, func() error {
		if conn, err := net.Dial("tcp", peer); err == nil {
			_ = tls.Client(conn, &tls.Config{ServerName: name, NextProtos: []string{"h2"}}).HandshakeContext(s.T.Context())
			conn.Close()
		}
		if !strings.Contains(s.Logged(), logged) {
			return errors.New("not yet")
		}
		return nil
	})
}

// After `rookery init`, the node runs without any setting that creates a cluster. So a connection from another
// cluster's node cannot make it stop.
func TestClusterInit(t *testing.T) {
	t.Parallel()
	peer := harness.FreeAddress(t)
	s := harness.NewServer(t, "--shards=2", "--gossip", harness.FreeAddress(t), "--peer", peer)
	create := slices.Concat([]string{"init"}, s.Args[1:])
	harness.RunOffline(t, 2, "set gossip", "init", "--data", t.TempDir())
	harness.RunOffline(t, 2, "replace init-cluster", append(create, "--init-cluster=127.0.0.1")...)
	harness.RunOffline(t, 0, "The cluster is in", create...)
	s.Restart()
	callUntil(s, peer, "a node of another cluster is contacting", "node.rookery.internal")
	harness.Joiner(t, s.CtlOutput("join-token")).Restart()

	// On loopback the same settings also describe a new cluster without TLS.
	s.Kill()
	wipeNode(s)
	s.Start()
	s.AwaitLogged("has created a second cluster")
}

// Anyone can connect to the peer port and claim to be a member. That must not stop a cluster that has an account, even
// a cluster of one node. A port scan must not stop a node's first start.
func TestClusterIgnoresStrangers(t *testing.T) {
	t.Parallel()
	s, peer := harness.FirstOfTokenCluster(t)
	s.Start()
	callUntil(s, peer, "Rookery is up", "example.com")
	s.WaitReady()
	tokens := s.People(1, "alice", "bob")
	callUntil(s, peer, "a node of another cluster is contacting", "node.rookery.internal")
	s.WaitReady()
	harness.Eventually(t, "the status names the caller", func() error {
		if text := s.CtlOutput("status"); !strings.Contains(text, "DEGRADED: node 1: a node of another cluster") {
			return errors.New(text)
		}
		return nil
	})
	if sent := s.Client(tokens["alice/1"]).Send(t, "bob", "hello"); sent.Order != 1 {
		t.Errorf("%+v", sent)
	}
}
