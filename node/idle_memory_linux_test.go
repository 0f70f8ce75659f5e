package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/slab"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/transport/session"
	"github.com/rookery-im/rookery/transport/ws"
)

// idleSessionBytes is the heap size of one idle session, as last measured by TestHeapOfIdleSession. The parts, in
// bytes, are the connection (92), the hibernated session record (120), the verified token (80), the user's record and
// attachment (72), and three indexes (20).
const idleSessionBytes = 384

// Most sessions are idle, so their heap decides how many a node holds. This weighs a whole node
// with real sockets, so that it also sees what any other part keeps for a session or a user.
func TestHeapOfIdleSession(t *testing.T) {
	if underRaceDetector() {
		t.Skip("the count is that of a normal build")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // each processor has caches on the heap

	// The first sessions pay for what is allocated once. The others add whole pieces to each slab.
	// Neither sum is near a size at which a slab.Index splits, which depends on its random seed.
	const first, counted = slab.PieceLen / 2, 2 * slab.PieceLen
	n := startReady(t, func(c *Config) {
		c.Shards, c.Loops, c.IdleActor = 1, 1, 100*time.Millisecond
		c.SlowSend = time.Hour                                           // on a busy machine the ring buffer of slow waits would grow
		c.Session.Heartbeat = c.Session.HeartbeatMax                     // pings would take buffers
		c.Session.Limits.Hellos = session.Rate{PerSecond: 100, Burst: 1} // forgets a connect at once
	})
	defer (&testCluster{t: t}).end(n)
	crowd := idleCrowd{t: t, node: n, sockets: make([]int, 0, first+counted)}
	defer crowd.close()

	// Fill the ring buffer of recent log lines first. Each registration logs a line, so the buffer's growth would
	// otherwise be counted as session memory.
	for range limits.DebugLogBytes >> 10 {
		n.cfg.Log.Info(strings.Repeat("x", 1<<10))
	}
	crowd.grow(first)
	before := crowd.weigh()
	crowd.grow(counted)
	each := (crowd.weigh() - before) / counted

	t.Logf("%.1f bytes of heap for an idle session", each)
	if each > 1.05*idleSessionBytes {
		t.Errorf("an idle session takes %.0f bytes of heap, over 5%% more than the recorded %d. "+
			"Drop the new state when the session or its user hibernates, or keep it in a row. "+
			"If it must stay in memory, raise idleSessionBytes and say why in the commit. "+
			"To find it, compare two profiles of /debug/pprof/heap from a node under `rookery bench idle`", each, idleSessionBytes)
	}
}

func underRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// idleCrowd is devices that connect and then do nothing.
type idleCrowd struct {
	t       *testing.T
	node    *Node
	sockets []int // bare descriptors, so that the heap holds only the node's side
}

// grow registers and connects more users, and lets them hibernate. It takes few at a time, because
// queues and maps keep the size of their largest burst, which would depend on the machine's speed.
func (c *idleCrowd) grow(users int) {
	const connectAtOnce, awakeAtOnce = 16, 256
	for range users / connectAtOnce {
		first := len(c.sockets)
		for _, token := range c.register(connectAtOnce) {
			c.connect(token)
		}
		for _, fd := range c.sockets[first:] {
			c.read(fd, `"drained"`)
		}
		if len(c.sockets)%awakeAtOnce == 0 {
			c.awaitHibernation()
		}
	}
}

// register creates users with one device each, and returns their tokens.
func (c *idleCrowd) register(users int) (tokens []string) {
	var list []string
	for i := range users {
		list = append(list, fmt.Sprintf(`{"user":"idle%d"}`, len(c.sockets)+i))
	}
	status, answer := post(c.t, "http://"+c.node.AdminAddr()+"/v1/users:bulk", "", `{"users":[`+strings.Join(list, ",")+`]}`)
	var made struct {
		Users []struct{ Devices []struct{ Token string } }
	}
	err := json.Unmarshal(answer, &made)
	for _, user := range made.Users {
		for _, device := range user.Devices {
			tokens = append(tokens, device.Token)
		}
	}
	if err != nil || status != http.StatusOK || len(tokens) != users {
		c.t.Fatalf("register: %d %s: %v", status, answer, err)
	}
	return tokens
}

// connect opens a WebSocket and sends hello.
func (c *idleCrowd) connect(token string) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	c.must(err)
	c.sockets = append(c.sockets, fd)
	to := netip.MustParseAddrPort(c.node.Addr())
	c.must(syscall.Connect(fd, &syscall.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}))
	timeout := syscall.NsecToTimeval(testTimeout.Nanoseconds())
	c.must(syscall.SetsockoptTimeval(fd, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &timeout))

	upgrade := "GET /v1/ws HTTP/1.1\r\nHost: here\r\nAuthorization: Bearer " + token + "\r\n" +
		"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
	_, err = syscall.Write(fd, ws.AppendMasked([]byte(upgrade), ws.Text, []byte(`{"hello":{}}`), [4]byte{}))
	c.must(err)
}

// read discards what the node sends, up to some text.
func (c *idleCrowd) read(fd int, until string) {
	var got []byte
	var buffer [2048]byte
	for !bytes.Contains(got, []byte(until)) {
		n, err := syscall.Read(fd, buffer[:])
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if n <= 0 {
			c.t.Fatalf("no %s in %q: %v", until, got, err)
		}
		got = append(got, buffer[:n]...)
	}
}

func (c *idleCrowd) awaitHibernation() {
	l := c.node.first
	waittest.For(c.t, "all hibernate", func() error {
		asleep, actors := c.gauge("rookery_sessions_asleep"), c.gauge("rookery_host_live_actors")
		if asleep >= len(c.sockets) && actors == 0 {
			return nil
		}
		l.conns.Post(l.sessions.Sweep) // the loop's own sweeps would take seconds
		return fmt.Errorf("%d of %d sessions have hibernated, and %d actors have not", asleep, len(c.sockets), actors)
	})
}

// weigh returns the bytes of the heap, once all rows have left the overlay.
func (c *idleCrowd) weigh() float64 {
	c.must(c.node.first.replicas.Flush(c.t.Context(), 0))
	for range 3 { // sync.Pool frees its contents in the second collection
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

func (c *idleCrowd) gauge(name string) int {
	families, err := c.node.registry.Gather()
	c.must(err)
	for _, f := range families {
		if f.GetName() == name {
			return int(f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	c.t.Fatalf("no metric %s", name)
	return 0
}

func (c *idleCrowd) close() {
	for _, fd := range c.sockets {
		_ = syscall.Close(fd)
	}
}

func (c *idleCrowd) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
