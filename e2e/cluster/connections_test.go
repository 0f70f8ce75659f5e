//go:build linux

package cluster

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An operator asks one node who is connected to the cluster, from where, and why a connection ended.
// The clients' addresses, which come through a trusted proxy, reach neither a log nor a disk.
func TestClusterOperatorLooksAtConnections(t *testing.T) {
	t.Parallel()
	const office, home = "203.0.113.7", "2001:db8::7"
	c := harness.StartCluster(t, 3, "--shards", "3", "--loops", "2", "--trusted-proxies", "127.0.0.1")
	tokens := c.People(1, "alice", "bob")
	dial := func(s *harness.Server, from, hello string) *websocket.Conn {
		conn, _, err := websocket.Dial(t.Context(), s.WS(), &websocket.DialOptions{HTTPHeader: http.Header{"X-Forwarded-For": {"192.0.2.1, " + from}}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.CloseNow() })
		if err := conn.Write(t.Context(), websocket.MessageText, []byte(hello)); err != nil {
			t.Fatal(err)
		}
		_, _, _ = conn.Read(t.Context()) // wait for the welcome frame, or for the server to close the connection
		return conn
	}
	operator := c.Nodes[0]
	prints := func(command, pattern string) {
		t.Helper()
		harness.Eventually(t, "ctl "+command+" prints "+pattern, func() error {
			text := operator.CtlOutput(strings.Fields(command)...)
			if strings.ContainsAny(text, "\x1b\u202e") || !regexp.MustCompile(strings.ReplaceAll(pattern, " ", " +")).MatchString(text) {
				return fmt.Errorf("it has printed:\n%s", text)
			}
			return nil
		})
	}

	dial(c.Nodes[1], office, `{"hello":{"token":"`+tokens["alice/1"]+`","client":"demo/1\u001b[2J\u202e"}}`)
	stream, err := harness.NewREST(c.Nodes[2].Address, tokens["bob/1"]).
		Request(t.Context(), http.MethodGet, "/v1/events", "", "X-Forwarded-For: "+home, "User-Agent: reader/2")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	prints("connections --user alice", `connections: 1\n\n.*\nalice 1 \d `+office+` "demo/1\\x1b\[2J\\u202e" websocket \w+ 0$`)
	prints("connections --address "+home, `connections: 1\n\n.*\nbob 1 \d `+home+` reader/2 stream `)
	prints("connections --limit 1", `connections: 2, of which 1 are shown`)
	prints("connections --by address", home+` 1\n`+office+` 1$`)
	prints("connections --by client --json", `"value": "demo/1\\u001b\[2J\\u202e"`)
	prints("connections --node 1", `connections: 0$`)
	operator.CtlFails("no node with this number", "connections", "--node", "9")
	operator.CtlFails("--address: must be an IP address", "connections", "--address", office+":80")
	operator.CtlFails("--by: must be address, client or node", "connections", "--by", "user")
	operator.CtlFails("apply only to connections", "status", "--closed")

	// Alice's device connects elsewhere, a stranger is refused, and Bob leaves.
	dial(c.Nodes[2], office, harness.HelloText(tokens["alice/1"], 0))
	dial(c.Nodes[0], office, `{"hello":{"token":"wrong","client":"stranger/3"}}`)
	_ = stream.Body.Close()
	prints("user show alice", `Recent closes: 1\n\n.*\n\S+Z alice 1 \d `+office+` .* 4102 this device connected elsewhere`)
	prints("user show bob --json", `(?s)"recentCloses".*"code": 1006`)
	prints("connections --closed", `Z - - 1 `+office+` stranger/3 websocket \w+ 4101 \w`)

	c.Nodes[2].Kill()
	prints("connections --closed", `(?s)4102.*Node \d did not answer, so its connections are missing`)
	for _, s := range c.Nodes {
		for _, address := range []string{office, home} {
			if strings.Contains(s.Logged(), address) || harness.FileHolds(t, s.DataDir(), address) == nil {
				t.Errorf("a node has logged or stored %s", address)
			}
		}
	}
}
