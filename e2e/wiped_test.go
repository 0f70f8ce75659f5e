//go:build e2e

package e2e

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
)

// firstOfTokenCluster prepares a node with --init-cluster, and returns its peer address.
func firstOfTokenCluster(t *testing.T, more ...string) (*server, string) {
	peer := freeAddress(t)
	return newServer(t, append(more, "--shards=2", "--init-cluster", freeAddress(t), "--peer", peer)...), peer
}

// joiner prepares a node with a join token.
func joiner(t *testing.T, token string, more ...string) *server {
	return newServer(t, append(more, "--gossip", freeAddress(t), "--peer", freeAddress(t), "--join-token", token)...)
}

func (s *server) wipe() {
	s.t.Helper()
	if err := os.RemoveAll(s.args[slices.Index(s.args, "--data")+1]); err != nil {
		s.t.Fatal(err)
	}
}

// refusesToStart starts the node, which must exit with the reasons.
func (s *server) refusesToStart(why ...string) {
	s.t.Helper()
	s.start()
	for _, text := range why {
		(&director{t: s.t}).awaitEnd(s, 1, text)
	}
}

// A node that starts on an empty disk with its old flags serves no second cluster, and says how it rejoins.
func TestClusterWipedNodes(t *testing.T) {
	t.Parallel()
	first, _ := firstOfTokenCluster(t)
	first.restart()
	token := first.ctlOutput("join-token")
	second, third := joiner(t, token), joiner(t, token)
	second.restart()
	third.restart()
	(&cluster{t: t, nodes: []*server{first}}).awaitReplicated()
	first.ctlOutput("join-token", "revoke", token)

	first.kill()
	first.wipe()
	first.refusesToStart("refusing to create a second cluster", "--join-token")
	second.kill()
	third.kill()
	first.refusesToStart("refusing to create a second cluster") // although nobody calls now

	// Now it cannot know, until a member is back.
	first.wipe()
	first.restart()
	second.start()
	third.start()
	first.awaitLogged("has created a second cluster")
	eventually(t, "the node is not ready", func() error {
		if code, _ := first.rest("GET /readyz", "", ""); code != http.StatusServiceUnavailable {
			return errors.New(http.StatusText(code))
		}
		return nil
	})
	first.ctlFails("second cluster", "join-token")
	first.kill()
	first.refusesToStart("refusing to serve a second cluster")

	second.waitReady()
	first.wipe()
	first.args[slices.Index(first.args, "--init-cluster")] = "--gossip"
	first.extra = []string{"--join-token", token}
	first.refusesToStart("get a new token", "node remove") // as any later node does
	first.extra = []string{"--join-token", second.ctlOutput("join-token")}
	first.restart()
}

// The same holds with a shared secret.
func TestClusterWipedNodeWithSecret(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(newID()), 0o600); err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t}
	first := c.add("--cluster-secret-file", secret, "--shards=2")
	c.add("--cluster-secret-file", secret)
	first.kill()
	first.wipe()
	first.refusesToStart("refusing to create a second cluster")
}

// callUntil calls the peer address under a TLS name, until the node has logged a text.
func (s *server) callUntil(peer, logged, name string) {
	eventually(s.t, "the log says: "+logged, func() error {
		if conn, err := net.Dial("tcp", peer); err == nil {
			_ = tls.Client(conn, &tls.Config{ServerName: name, NextProtos: []string{"h2"}}).HandshakeContext(s.t.Context())
			conn.Close()
		}
		if !strings.Contains(s.logged(), logged) {
			return errors.New("not yet")
		}
		return nil
	})
}

// After `rookery init` the service has no setting that creates a cluster, so no caller can stop it.
func TestClusterInit(t *testing.T) {
	t.Parallel()
	peer := freeAddress(t)
	s := newServer(t, "--shards=2", "--gossip", freeAddress(t), "--peer", peer)
	create := slices.Concat([]string{"init"}, s.args[1:])
	offline(t, 2, "set gossip", "init", "--data", t.TempDir())
	offline(t, 2, "replace init-cluster", append(create, "--init-cluster=127.0.0.1")...)
	offline(t, 0, "The cluster is in", create...)
	s.restart()
	s.callUntil(peer, "a node outside this cluster calls", "node.rookery.internal")
	joiner(t, s.ctlOutput("join-token")).restart()

	// On loopback the same settings also describe a new cluster without TLS.
	s.kill()
	s.wipe()
	s.start()
	s.awaitLogged("has created a second cluster")
}

// Anyone can call like a member. That must not stop a cluster with an account, even of one node.
// A port scan does not stop a first start.
func TestClusterIgnoresStrangers(t *testing.T) {
	t.Parallel()
	s, peer := firstOfTokenCluster(t)
	s.start()
	s.callUntil(peer, "Rookery is up", "example.com")
	s.waitReady()
	tokens := s.people(1, "alice", "bob")
	s.callUntil(peer, "a node outside this cluster calls", "node.rookery.internal")
	s.waitReady()
	eventually(t, "the status names the caller", func() error {
		if text := s.ctlOutput("status"); !strings.Contains(text, "DEGRADED: node 1: a node outside this cluster") {
			return errors.New(text)
		}
		return nil
	})
	if sent := s.client(tokens["alice/1"]).send(t, "bob", "hello"); sent.Order != 1 {
		t.Errorf("%+v", sent)
	}
}
