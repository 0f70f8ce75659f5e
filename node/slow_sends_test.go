package node

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/store"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// The delay that these tests inject is above the slow-send threshold, but too short to trigger an election.
const (
	slowThreshold = 200 * time.Millisecond
	causedDelay   = 400 * time.Millisecond
)

// delayEnd returns a channel that is closed after causedDelay. Only the component that a test slows down waits on the
// channel.
func delayEnd() chan struct{} {
	end := make(chan struct{})
	time.AfterFunc(causedDelay, func() { close(end) })
	return end
}

// slowDisks maps a node to a delayEnd channel. The node's syncs block until that channel is closed.
var slowDisks sync.Map

type slowableLog struct {
	shard.SegmentLog
	node *Node
}

func slowableLogOf(l *loop) shard.Log { return slowableLog{shard.SegmentLog{Log: l.log}, l.node} }

func (l slowableLog) Sync() error {
	if end, ok := slowDisks.Load(l.node); ok {
		<-end.(chan struct{})
	}
	return l.SegmentLog.Sync()
}

func delaySyncs(nodes ...*Node) {
	for _, n := range nodes {
		slowDisks.Store(n, delayEnd())
	}
}

// holdReads empties the row cache of a node with one shard, and occupies its store's readers until release is called.
func holdReads(t *testing.T, n *Node) (release func()) {
	held := make(chan struct{})
	err := n.first.call(t.Context(), func() error {
		prefix := mailbox.Space{Shard: 1}.Prefix()
		n.first.store.Cache().Forget(prefix)
		for range limits.Loaders {
			n.first.readers.Read(prefix, false, func(store.Reader) { <-held }, func() {})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return sync.OnceFunc(func() { close(held) })
}

// slowLines collects the "slow sends" lines from a text-format log.
type slowLines chan string

func (l slowLines) Write(line []byte) (int, error) {
	if strings.Contains(string(line), `msg="slow sends"`) {
		l <- strings.TrimSpace(string(line)) + " "
	}
	return len(line), nil
}

// expect calls cause() until a log line has all the fields in want. It retries because a busy machine adds other
// delays, which the node correctly reports. A "!" prefix, as in "!peer", means that the field must be absent.
func (l slowLines) expect(t *testing.T, want string, cause func()) {
	t.Helper()
	waittest.Every(t, time.Millisecond, testTimeout, want, func() error {
		for len(l) > 0 {
			<-l
		}
		cause()
		select {
		case line := <-l:
			t.Log(line)
			for field := range strings.FieldsSeq(want) {
				absent, isNegated := strings.CutPrefix(field, "!")
				if isNegated && strings.Contains(line, absent) || !isNegated && !strings.Contains(line, " "+field+" ") {
					return fmt.Errorf("the line is %s", line)
				}
			}
			return nil
		case <-time.After(testTimeout / 6):
			return fmt.Errorf("no line")
		}
	})
}

// slowSender is a test client for the user ann, who sends to bob and to a group through one node.
type slowSender struct {
	t            *testing.T
	node         *Node
	token, group string
}

func newSlowSender(t *testing.T, n *Node) *slowSender {
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	s := &slowSender{t: t, node: n}
	_, made := post(t, "http://"+n.AdminAddr()+"/v1/users:bulk", "", `{"users":[{"user":"ann"},{"user":"bob"}]}`)
	_, s.token, _ = strings.Cut(string(made), `"token":"`)
	s.token, _, _ = strings.Cut(s.token, `"`)

	status, made := post(t, "http://"+n.Addr()+"/v1/groups", s.token, `{"name":"family","members":["bob"]}`)
	var group struct{ Group string }
	if err := json.Unmarshal(made, &group); err != nil || group.Group == "" {
		t.Fatalf("a new group: %d %s", status, made)
	}
	s.group = fmt.Sprintf(`{"group":%q}`, group.Group)
	return s
}

const toBob = `{"user":"bob"}`

func sendTo(to string) string {
	return fmt.Sprintf(`{"id":%q,"to":%s,"payload":"aGk="}`, uuid.NewString(), to)
}

// byREST returns a function that calls delay and then sends a message through the REST API.
func (s *slowSender) byREST(to string, delay func()) func() {
	return func() {
		delay()
		post(s.t, "http://"+s.node.Addr()+"/v1/messages", s.token, sendTo(to))
	}
}

// bySocket returns a function that opens a WebSocket, calls delay, sends a message, and waits for a response or for the
// connection to close.
func (s *slowSender) bySocket(to string, delay func()) func() {
	return func() {
		c, err := net.Dial("tcp", s.node.Addr())
		if err != nil {
			s.t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(testTimeout))
		exchange := func(request, answer string) {
			_, err := io.WriteString(c, request)
			for got, chunk := "", make([]byte, 4096); err == nil && !strings.Contains(got, answer) && !strings.Contains(got, `"error"`); {
				var n int
				n, err = c.Read(chunk)
				got += string(chunk[:n])
			}
		}

		exchange("GET /v1/ws HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n", "\r\n\r\n")
		exchange(textFrame(fmt.Sprintf(`{"hello":{"token":%q}}`, s.token)), `"welcome"`)
		delay()
		exchange(textFrame(`{"send":`+sendTo(to)+`}`), `"sent"`)
	}
}

// textFrame returns a client's WebSocket frame, with a mask of zeros.
func textFrame(text string) string {
	header := []byte{0x81, 0x80 | 126, byte(len(text) >> 8), byte(len(text))}
	if len(text) < 126 {
		header = []byte{0x81, 0x80 | byte(len(text))}
	}
	return string(header) + "\x00\x00\x00\x00" + text
}

// The sender's node must log which stage and which node delayed a send, even though another node leads the shard.
func TestSlowSendsInACluster(t *testing.T) {
	t.Parallel()
	w, lines := &testCluster{t: t}, make(slowLines, 1000)
	var nodes []*Node
	for range 3 {
		nodes = append(nodes, w.start(t.TempDir(), func(c *Config) {
			c.Shards, c.Loops, c.IdleActor, c.Log = 1, 1, 10*time.Millisecond, slog.New(slog.NewTextHandler(lines, nil))
		}))
		defer w.end(nodes[len(nodes)-1])
	}
	view := w.until(nodes[0], "three replicas", func(v *control.View) bool { return ready(3)(v) && len(v.Of(1)) == 3 })
	var leader *Node
	var followers []*Node
	for _, n := range nodes {
		w.until(n, "the node is ready", ready(3))
		if n.dir.Number() == view.Of(1)[0] {
			leader = n
		} else {
			followers = append(followers, n)
		}
	}
	waittest.For(t, "the preferred leader has two followers", func() error {
		return leader.first.call(t.Context(), func() error {
			if g := leader.first.replicas.RaftGroup(1); g == nil || !g.Leading() || len(g.Replicas()) < 3 || g.Learners() > 0 || g.Changing() {
				return fmt.Errorf("not yet")
			}
			return nil
		})
	})
	waittest.For(t, "the gateway is ready", followers[0].Ready)
	ann := newSlowSender(t, followers[0])

	// Lower the threshold while the nodes run. The injected delays are below the default threshold, so they are logged
	// only if the change takes effect without a restart.
	if _, err := leader.cluster.ChangeSettings(t.Context(), func(next *controlpb.Settings) error {
		next.Values["slow-send"] = fmt.Sprint(int64(slowThreshold))
		return nil
	}); err != nil {
		t.Fatal(err)
	}

	atLeader := fmt.Sprintf(" shard=1 leader=%d peer=%[1]d outcome=sent !unanswered", leader.dir.Number())
	slowLeader := func() { delaySyncs(leader) }
	lines.expect(t, "cause=sync to=user via=websocket"+atLeader, ann.bySocket(toBob, slowLeader))
	lines.expect(t, "cause=sync to=group via=rest"+atLeader, ann.byREST(ann.group, slowLeader))
	lines.expect(t, "cause=load"+atLeader, ann.bySocket(toBob, func() { time.AfterFunc(causedDelay, holdReads(t, leader)) }))
	lines.expect(t, "cause=queue replication=0s"+atLeader, ann.bySocket(toBob, func() {
		leader.first.conns.Post(func() { <-delayEnd() })
	}))

	// The sender's gateway is one of the two slow followers, but its log line must name only the other one as a peer.
	lines.expect(t, fmt.Sprintf("cause=replication to=group leader=%d peer=%d", leader.dir.Number(), followers[1].dir.Number()),
		ann.bySocket(ann.group, func() { delaySyncs(followers...) }))
}

// The log must name a slow hook as the cause, whether the hook allows or denies the message. If a send times out, the
// log must name the stage that the send was still waiting for.
func TestSlowSendsThatFail(t *testing.T) {
	t.Parallel()
	var verdict atomic.Value
	var stallInHook atomic.Pointer[Node]
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if n := stallInHook.Swap(nil); n != nil {
			n.first.conns.Post(func() { <-delayEnd() })
		}
		if answer := verdict.Swap(""); answer != "" {
			<-delayEnd()
			fmt.Fprint(w, answer)
			return
		}
		fmt.Fprint(w, `{"allow":true}`)
	}))
	defer backend.Close()
	lines := make(slowLines, 1000)
	n := startReady(t, func(c *Config) {
		c.Shards, c.Loops, c.IdleActor, c.Log = 1, 1, 10*time.Millisecond, slog.New(slog.NewTextHandler(lines, nil))
		c.SlowSend, c.Session.Answer = slowThreshold, 2*time.Second
		c.BeforeSend.URL, c.Events.SecretFile = backend.URL, writeFile(t, filepath.Join(t.TempDir(), "secret"), testSecret)
	})
	defer func() { _ = n.Drain() }()
	ann := newSlowSender(t, n)

	lines.expect(t, "count=1 cause=hook outcome=sent via=websocket !peer !bob !ann", ann.bySocket(toBob, func() { verdict.Store(`{"allow":true}`) }))
	lines.expect(t, "cause=hook outcome=permission_denied via=rest !peer", ann.byREST(toBob, func() { verdict.Store(`{"allow":false}`) }))
	lines.expect(t, "cause=hook outcome=permission_denied via=websocket", ann.bySocket(toBob, func() { verdict.Store(`{"allow":false}`) }))

	// If the node stalls while it waits for the hook, the log must not name the hook as the cause.
	lines.expect(t, "cause=queue outcome=sent !peer", ann.bySocket(toBob, func() { stallInHook.Store(n) }))

	// A single node has no followers, so none of a slow sync may be counted as replication time.
	lines.expect(t, "cause=sync replication=0s !peer", ann.bySocket(toBob, func() { delaySyncs(n) }))

	release := func() {}
	defer func() { release() }()
	lines.expect(t, "cause=load outcome=unknown !peer", func() {
		release()
		ann.bySocket(toBob, func() { release = holdReads(t, n) })()
	})
}
