//go:build linux

package crashes

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// While its disk is full or failing, the node refuses sends, stays up, and reports the fault in
// /readyz and in a metric. It serves again once the disk is repaired. Nothing acknowledged is lost,
// even if the power is cut right afterwards.
func TestDiskFails(t *testing.T) {
	for _, c := range harness.DiskFaults {
		t.Run(c.Name, func(t *testing.T) {
			d, disk := onFaultDisk(t)
			stop := d.Action()
			for round := range harness.EnvInt(t, "E2E_DISK_ROUNDS", 1) {
				d.Server.Kill()
				d.Server.Extra = []string{"--checkpoint-every", "200ms"}
				d.Server.Restart()
				d.TalkUntil("something is sent", sendMore(d, &d.Count.Sents))
				c.Begin(disk)
				d.TalkUntil("the node is not ready", func() bool { return d.Status("/readyz") == http.StatusServiceUnavailable })
				if d.Status("/healthz") != http.StatusOK || !d.Server.Alive() {
					t.Fatal("the node did not stay up")
				}
				checkDiskErrors(d)
				disk.Repair()
				d.Server.WaitReady()
				d.TalkUntil("something is sent again", sendMore(d, &d.Count.Sents))
				d.Judge(fmt.Sprintf("round %d", round))
				oneLife(d, round) // and a checkpoint, or several
				d.Server.Kill()
				disk.Cut(faultfs.Some)
				d.Server.Restart()
				d.Judge(fmt.Sprintf("cut %d", round))
			}
			d.Settle()
			stop()
			d.JudgeAtRest()
		})
	}
}

// sendMore returns a function that reports whether the counter has grown since this call.
func sendMore(d *traffic.Director, counter *atomic.Int64) func() bool {
	was := counter.Load()
	return func() bool { return counter.Load() > was }
}

// When each sync takes 300 ms, and then 1.2 s, sends are only delayed, and pings are answered
// throughout. When a sync takes 12 s, as on a dying disk, the sender learns within 5 s that the
// outcome is unknown.
func TestSlowDisk(t *testing.T) {
	d, disk := onFaultDisk(t)
	stop := d.Action()
	tokens := d.Server.People(1, "late", "other")
	slow := atomic.Int64{}
	slow.Store(int64(300 * time.Millisecond))
	disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
		if op == faultfs.Sync && strings.HasSuffix(name, ".seg") {
			wait := time.NewTimer(time.Duration(slow.Load()))
			<-wait.C
		}
		return 0
	})
	worst := pingsWhile(t, d.Server, func() {
		oneLife(d, 0)
		slow.Store(int64(1200 * time.Millisecond)) // a hello or a send can wait for three syncs, and times out after 4 s
		sents := d.Count.Sents.Load()
		for _, p := range d.Phones {
			p.More(2)
		}
		d.Await("sents", &d.Count.Sents, sents+1)
		slow.Store(int64(12 * time.Second))
		checkStalledSend(d, tokens, func() { slow.Store(0) })
	})
	disk.Repair()
	if worst > time.Second {
		t.Errorf("a ping waited %v for the disk", worst)
	}
	t.Logf("the slowest of all pings took %v", worst)
	d.Judge("slow")
	d.Settle()
	stop()
	d.JudgeAtRest()
}

// checkStalledSend checks that a send gets a response during a stalled sync, and that the message
// is accepted exactly once after the disk is repaired.
func checkStalledSend(d *traffic.Director, tokens map[string]string, repair func()) {
	d.T.Helper()
	late := d.Server.Client(tokens["late/1"])
	body := fmt.Sprintf(`{"id":%q,"to":{"user":"other"},"payload":"aGk="}`, harness.NewID())
	ids := 1
	for range 2 { // the first send may have just caught a sync that completed
		began := time.Now()
		err := late.Call(d.T.Context(), "POST", "/v1/messages", body, nil)
		if took := time.Since(began); took > 8*time.Second {
			d.T.Errorf("a send was answered after %v: %v", took, err)
		}
		if err != nil && harness.ProblemCode(err) != "unavailable" {
			d.T.Errorf("the answer is %v", err)
		}
		if err != nil {
			break
		}
		ids++
		body = fmt.Sprintf(`{"id":%q,"to":{"user":"other"},"payload":"aGk="}`, harness.NewID())
	}
	repair()
	harness.Eventually(d.T, "the message is accepted", func() error { return late.Call(d.T.Context(), "POST", "/v1/messages", body, nil) })
	page, err := d.Server.Client(tokens["other/1"]).Poll(d.T.Context(), 0, "0s")
	if err != nil {
		d.T.Fatal(err)
	}
	if n := strings.Count(fmt.Sprintf("%s", page.Messages), "deliver"); n != ids {
		d.T.Errorf("%d messages wait, not %d: %s", n, ids, page.Messages)
	}
}

// pingsWhile returns the slowest ping while f ran. It reconnects if the server closes the
// connection.
func pingsWhile(t *testing.T, s *harness.Server, f func()) time.Duration {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	token := login(t, s, "pinger")
	var most time.Duration
	count := 0
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			n, slowest := pings(ctx, s, token)
			count, most = count+n, max(most, slowest)
			pause := time.NewTimer(1500 * time.Millisecond) // stays within the connect rate limit
			<-pause.C
		}
	}()
	f()
	cancel()
	<-ended
	if count < 20 {
		t.Errorf("%d pings were answered", count)
	}
	return most
}

// pings sends pings on one connection until it ends.
func pings(ctx context.Context, s *harness.Server, token string) (count int, slowest time.Duration) {
	conn, _, err := websocket.Dial(ctx, s.WS(), nil)
	if err != nil {
		return 0, 0
	}
	defer conn.CloseNow()
	if conn.Write(ctx, websocket.MessageText, []byte(harness.HelloText(token, 0))) != nil {
		return 0, 0
	}
	go func() { // the library sees pongs only while something reads
		for {
			if _, _, err := conn.Read(ctx); err != nil {
				return
			}
		}
	}()
	for ; ; count++ {
		began := time.Now()
		limit, cancel := context.WithTimeout(ctx, harness.WaitTimeout)
		err := conn.Ping(limit)
		cancel()
		if err != nil {
			return count, slowest
		}
		slowest = max(slowest, time.Since(began))
		pause := time.NewTimer(10 * time.Millisecond)
		<-pause.C
	}
}

// login makes an account with one device and returns its token.
func login(t *testing.T, s *harness.Server, user string) string {
	t.Helper()
	d := &traffic.Director{T: t, Server: s}
	d.Post("/v1/users", map[string]any{"user": user, "name": user, "password": harness.Password})
	var device struct {
		Token string `json:"token"`
	}
	if err := json.Unmarshal(d.Post("/v1/devices", map[string]any{"user": user, "password": harness.Password, "deviceName": "one"}), &device); err != nil {
		t.Fatal(err)
	}
	return device.Token
}

// A process that was paused for a while continues normally.
func TestPausedProcess(t *testing.T) {
	d, _ := onFaultDisk(t)
	stop := d.Action()
	oneLife(d, 0)
	pid := d.Server.Process.Process
	if err := pid.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	pause := time.NewTimer(time.Duration(harness.EnvInt(t, "E2E_PAUSE", 6)) * time.Second)
	<-pause.C
	if err := pid.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	d.TalkUntil("something is sent again", sendMore(d, &d.Count.Sents))
	d.Judge("after the pause")
	d.Settle()
	stop()
	d.JudgeAtRest()
}
