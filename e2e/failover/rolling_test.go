//go:build linux

package failover

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Each node restarts in turn, while clients that never retry send to users and groups through the
// other two. They get no error and no close, and each message is accepted once and in order.
func TestClusterRollingRestart(t *testing.T) {
	c := harness.StartCluster(t, 3, harness.UnlimitedSends, "--rate-frames=1000000/1000000", "--group-deliveries=10000000", "--shards=8")
	for round := range harness.EnvInt(t, "E2E_RESTARTS", 3) {
		var recipients []string
		for i := range 24 {
			recipients = append(recipients, fmt.Sprintf("to%d-%d", round, i))
		}
		a, b := fmt.Sprint("a", round), fmt.Sprint("b", round)
		tokens := c.People(1, append([]string{a, b}, recipients...)...)
		node, other := c.Nodes[round%3], c.Nodes[(round+1)%3]
		send := func(through *harness.Server, sender string) func() error {
			token, to := tokens[sender+"/1"], slices.Clone(recipients)
			for i := range 6 {
				group, _ := through.GroupDevice(t, token).Create(recipients[4*i : 4*i+4]...)
				to = append(to, group)
			}
			return sendWithoutRetries(through, token, to)
		}
		stopA, stopB := send(other, a), send(c.Nodes[(round+2)%3], b)
		if round == 0 {
			drainAndUndrain(node, other, tokens[recipients[0]+"/1"])
		}
		node.Stop()
		node.Restart()
		c.AwaitReplicated()
		c.People(1, fmt.Sprint("after", round)) // waits until leadership has moved back
		if err := errors.Join(stopA(), stopB()); err != nil {
			t.Fatalf("restart %d: %v", round, err)
		}
		retried, _ := other.Measure("rookery_sends_retried_total")
		t.Logf("restart %d: another node has repeated %v sends", round, retried)
	}
}

// sendWithoutRetries sends to each recipient until stop is called. The stop function returns an error for the first
// response that was not the expected sent frame.
func sendWithoutRetries(s *harness.Server, token string, recipients []string) (stop func() error) {
	conn, _, err := s.Hello(token)
	if err != nil {
		s.T.Fatal(err)
	}
	conn.SetReadLimit(1 << 20)
	var stopped atomic.Bool
	result := make(chan error, 1)
	go func() {
		var err error
		for order := uint64(1); err == nil && !stopped.Load(); order += 2 {
			err = harness.SendTwoToEach(s.T.Context(), conn, recipients, order)
			harness.PauseBeforeRetry()
		}
		result <- err
	}()
	return func() error {
		defer conn.CloseNow()
		stopped.Store(true)
		return <-result
	}
}

// drainAndUndrain checks that `ctl drain` empties the node until `ctl undrain`.
func drainAndUndrain(s *harness.Server, other *harness.Server, token string) {
	t := s.T
	ctl := func(command, want string) error {
		out, err := exec.Command(harness.Binary(), "ctl", "--admin", s.AdminAddress(), command).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			return errors.Join(err, errors.New(string(out)))
		}
		return nil
	}
	expect := func(serves bool) {
		harness.Eventually(t, fmt.Sprint("the node serves: ", serves), func() error {
			code, _ := s.REST("GET /servingz", "", "")
			_, nodes := other.REST("GET /v1/nodes", token, "")
			if (code == http.StatusOK) != serves || strings.Contains(fmt.Sprint(nodes), s.Address) != serves {
				return fmt.Errorf("/servingz is %d, and another node lists %v", code, nodes)
			}
			return nil
		})
	}
	conn, _, err := s.Hello(token)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		conn.SetReadLimit(1 << 20)
		var err error
		for err == nil {
			_, _, err = conn.Read(t.Context())
		}
		ended <- err
	}()
	harness.Eventually(t, "the node is drained", func() error { return ctl("drain", "no sessions and leads no shard") })
	harness.ExpectClosed(t, "a client of the drained node", <-ended, websocket.StatusServiceRestart, "restarting")
	expect(false)
	if _, _, err := s.Hello(token); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("a new client of the drained node: %v", err)
	}
	if err := ctl("undrain", "accepts clients"); err != nil {
		t.Fatal(err)
	}
	expect(true)
}
