//go:build linux

package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// People copy the example clients, so these must keep the promises under the faults that the SDKs
// meet. A proxy records their frames for the checker, and the test compares what they show.
func TestExamplesUnderFaults(t *testing.T) {
	t.Parallel()
	requireWebsockets(t)
	pages := httptest.NewServer(http.FileServer(http.Dir(harness.Path("examples/browser"))))
	defer pages.Close()
	c := harness.StartCluster(t, 3, "--shards", "4", "--cors-origin", pages.URL, "--heartbeat", "2s", "--heartbeat-min", "1s", "--rate-sends", "50/20",
		"--registration", "open") // the examples register through the proxy
	c.People(0)
	tap := newWiretap(t, c)

	script := harness.Path("examples/python/chat.py")
	home := t.TempDir()
	startAlice := func() *terminal {
		return startTerminal(t, home, systemPython, script, tap.fronts[0].URL, "alice", harness.Password, "bob")
	}
	alice := startAlice()
	query := url.Values{"server": {tap.fronts[0].URL}, "user": {"bob"}, "password": {harness.Password}}
	bob := &tab{page: openPage(t, pages.URL+"/index.html?"+query.Encode())}
	alice.shows("connected as device 1")
	bob.shows("connected as device 1")

	var written []string
	shownEarlier := map[string][]string{} // before the clients were restarted
	write := func(n int) {
		for range n {
			text := fmt.Sprint("message ", len(written))
			written = append(written, text)
			alice.types(text)
			bob.sends("alice", text)
		}
	}
	settle := func(fault string) {
		t.Helper()
		harness.Within(t, 3*harness.WaitTimeout, "the clients have recovered from "+fault, func() error {
			return errors.Join(tap.atRest(),
				showsAll("bob: ", written, slices.Concat(shownEarlier["alice"], alice.lines())),
				showsAll("alice: ", written, slices.Concat(shownEarlier["bob"], bob.lines())))
		})
	}

	write(80)
	settle("the rate limit")

	write(5)
	tap.closeAll(4101)
	write(5)
	settle("expired tokens")

	tap.muteAll()
	write(5)
	settle("a server that accepts messages, but whose answers are lost")

	write(5)
	c.Nodes[0].Kill()
	write(5)
	c.Nodes[0].Restart()
	settle("a crash of their node")

	tap.setDeaf(true)
	write(5)
	harness.Eventually(t, "the clients have stored their messages", func() error { return tap.hasRecorded(2 * len(written)) })
	shownEarlier["alice"], shownEarlier["bob"] = alice.lines(), bob.lines()
	if err := alice.kill(); err != nil {
		t.Fatal(err)
	}
	bob.page.eval(`window.stale = 'the page is not reloaded'; location.reload(); ''`)
	harness.Eventually(t, "the page is reloaded", func() error {
		if stale := bob.page.eval(`window.stale ?? ''`); stale != "" {
			return errors.New(stale)
		}
		return nil
	})
	tap.setDeaf(false)
	tap.closeAll(websocket.StatusGoingAway)
	alice = startAlice()
	settle("their own crash")

	c.AwaitReplicated()
	// The node stays down, so the clients can reconnect only to the alternate addresses in the goAway frame.
	c.Nodes[0].Stop()
	write(5)
	settle("the shutdown of their node")

	token := c.Nodes[1].ExpectStatus(201, "POST /v1/tokens", "", fmt.Sprintf(`{"user":"alice","device":1,"password":%q}`, harness.Password))["token"]
	c.Nodes[1].ExpectStatus(201, "POST /v1/groups", fmt.Sprint(token), `{"members":["bob"]}`)
	harness.Eventually(t, "both have got the group's event", func() error {
		if n := countEvents[history.GroupEvent](tap.seen.Events()); n < 2 {
			return fmt.Errorf("%d have", n)
		}
		return nil
	})
	settle("a group's event")
}

// showsAll compares the lines with a prefix to the texts.
func showsAll(prefix string, texts, lines []string) error {
	var shown []string
	for _, line := range lines {
		if text, ok := strings.CutPrefix(line, prefix); ok && strings.HasPrefix(text, "message ") {
			shown = append(shown, text)
		}
	}
	if !slices.Equal(shown, texts) {
		return fmt.Errorf("of %d texts after %q, these are shown: %q", len(texts), prefix, shown)
	}
	return nil
}

func countEvents[E history.Event](events []history.Event) (n int) {
	for _, e := range events {
		if _, ok := e.(E); ok {
			n++
		}
	}
	return n
}

// wiretap is a proxy in front of each node. It records the frames of Alice's and Bob's only devices.
type wiretap struct {
	t      *testing.T
	fronts []*httptest.Server
	toTap  *strings.Replacer // turns the nodes' addresses into those of the fronts
	seen   history.Recorder

	mu     sync.Mutex
	deaf   bool // the clients' sends are recorded, but not passed on
	conns  int
	newest map[history.Device]*tapped
	ids    map[string]bool // of all sends
}

// tapped is one connection of a client.
type tapped struct {
	client         *websocket.Conn
	device         history.Device
	number         int
	muted          bool // the server's frames are dropped
	entered, acked uint64
}

func newWiretap(t *testing.T, c *harness.Cluster) *wiretap {
	w := &wiretap{t: t, newest: map[history.Device]*tapped{}, ids: map[string]bool{}}
	var addresses []string
	for _, s := range c.Nodes {
		mux := http.NewServeMux()
		mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Address}))
		mux.HandleFunc("/v1/ws", func(rw http.ResponseWriter, r *http.Request) { w.pass(rw, r, s) })
		front := httptest.NewServer(mux)
		t.Cleanup(front.Close)
		w.fronts, addresses = append(w.fronts, front), append(addresses, s.Address, front.Listener.Addr().String())
	}
	w.toTap = strings.NewReplacer(addresses...)
	return w
}

// pass carries one connection in both directions, until either side ends it.
func (w *wiretap) pass(rw http.ResponseWriter, r *http.Request, s *harness.Server) {
	ctx, protocols := w.t.Context(), []string{"rookery.v1.json"}
	node, _, err := websocket.Dial(ctx, s.WS(), &websocket.DialOptions{Subprotocols: protocols})
	if err != nil {
		http.Error(rw, err.Error(), http.StatusBadGateway)
		return
	}
	defer node.CloseNow()
	client, err := websocket.Accept(rw, r, &websocket.AcceptOptions{Subprotocols: protocols, InsecureSkipVerify: true})
	if err != nil {
		return
	}
	defer client.CloseNow()

	conn := &tapped{client: client}
	var up sync.WaitGroup
	up.Go(func() {
		_ = w.copy(ctx, client, node, func(message string) bool { return w.fromClient(conn, message) })
		node.CloseNow()
	})
	err = w.copy(ctx, node, client, func(message string) bool { return w.fromServer(conn, message) })
	w.mu.Lock()
	isHeard := !conn.muted
	w.mu.Unlock()
	if code := websocket.CloseStatus(err); isHeard && code > 0 {
		client.Close(code, "")
	} else if isHeard {
		client.CloseNow()
	}
	up.Wait()
}

func (w *wiretap) copy(ctx context.Context, from, to *websocket.Conn, record func(message string) (passes bool)) error {
	for {
		_, data, err := from.Read(ctx)
		if err != nil {
			return err
		}
		if record(string(data)) {
			_ = to.Write(ctx, websocket.MessageText, []byte(w.toTap.Replace(string(data)))) // the other direction meets the error
		}
	}
}

func (w *wiretap) fromClient(conn *tapped, message string) (passes bool) {
	var f struct {
		Hello *struct {
			Client string
			Acked  uint64 `json:",string"`
		}
		Send *struct {
			ID      string
			To      harness.Conversation
			Payload []byte
		}
		Ack *struct {
			Seq uint64 `json:",string"`
		}
	}
	if err := json.Unmarshal([]byte(message), &f); err != nil {
		w.t.Errorf("a client has sent %q: %v", message, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case f.Hello != nil:
		w.conns++
		conn.device = history.Device{User: map[string]string{"chat.py/1": "alice", "chat.js/1": "bob"}[f.Hello.Client], N: 1}
		conn.number, conn.acked = w.conns, f.Hello.Acked
		if earlier := w.newest[conn.device]; earlier != nil {
			earlier.muted = true
		}
		w.newest[conn.device] = conn
		w.seen.Add(history.Connecting{Device: conn.device, Conn: conn.number, Acked: f.Hello.Acked})
	case f.Send != nil:
		w.ids[f.Send.ID] = true
		w.seen.Add(history.Sending{Device: conn.device, ID: f.Send.ID, To: f.Send.To.Peer(), Payload: string(f.Send.Payload)})
		return !w.deaf
	case f.Ack != nil:
		conn.acked = f.Ack.Seq
		w.seen.Add(history.Acking{Device: conn.device, Seq: f.Ack.Seq})
	}
	return true
}

func (w *wiretap) fromServer(conn *tapped, message string) (passes bool) {
	frames, err := harness.ParseFrames(message)
	if err != nil {
		w.t.Error(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if conn.muted {
		return false
	}
	me := conn.device
	for _, f := range frames {
		conn.entered = max(conn.entered, f.Seq())
		switch d, r := f.Deliver, f.Receipt; {
		case d != nil:
			w.seen.Add(history.Delivered{Device: me, Conn: conn.number, Seq: d.Seq, ID: d.ID, From: history.Device{User: d.From.User, N: d.From.Device},
				Peer: d.Conversation.Peer(), Order: d.Order, Time: d.Time, Payload: string(d.Payload)})
		case r != nil:
			w.seen.Add(history.Receipt{Device: me, Conn: conn.number, Seq: r.Seq, Peer: r.Conversation.Peer(), By: r.By, Delivered: r.DeliveredUpTo, Read: r.ReadUpTo})
		case f.Sent != nil:
			w.seen.Add(history.Sent{Device: me, ID: f.Sent.ID, To: f.Sent.Conversation.Peer(), Order: f.Sent.Order, Time: f.Sent.Time, Duplicate: f.Sent.Duplicate})
		case f.Error != nil && f.Error.ID != "":
			w.seen.Add(history.Refused{Device: me, ID: f.Error.ID, Code: f.Error.Code, Retryable: f.Error.Retryable})
		case f.GroupEvent != nil:
			w.seen.Add(traffic.RecordedGroupEvent(f.GroupEvent, me, conn.number))
		case f.Drained != nil:
			w.seen.Add(history.Drained{Device: me, Conn: conn.number})
		}
	}
	return true
}

// closeAll closes the open connections as a server would.
func (w *wiretap) closeAll(code websocket.StatusCode) {
	w.mu.Lock()
	conns := slices.Collect(maps.Values(w.newest))
	w.mu.Unlock()
	for _, conn := range conns {
		conn.client.Close(code, "")
	}
}

// muteAll keeps the open connections open, and passes nothing more to their clients.
func (w *wiretap) muteAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, conn := range w.newest {
		conn.muted = true
	}
}

func (w *wiretap) setDeaf(deaf bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deaf = deaf
}

func (w *wiretap) hasRecorded(sends int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.ids) < sends {
		return fmt.Errorf("%d of %d sends", len(w.ids), sends)
	}
	return nil
}

// atRest returns what the checker misses, and the entries without an ack.
func (w *wiretap) atRest() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	checker := history.NewChecker(slices.Collect(maps.Keys(w.newest)))
	checker.AllowRepeats()
	checker.Check(w.seen.Events())
	faults := checker.CheckAtRest()
	for device, conn := range w.newest {
		if conn.acked < conn.entered {
			faults = append(faults, fmt.Errorf("%s has acked %d of %d", device, conn.acked, conn.entered))
		}
	}
	return errors.Join(faults...)
}
