//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/history"
)

// Each node restarts in turn, while clients that never retry send to users and groups through the
// other two. They get no error and no close, and each message is accepted once and in order.
func TestClusterRollingRestart(t *testing.T) {
	c := startCluster(t, 3, unlimitedSends, "--rate-frames=1000000/1000000", "--group-deliveries=10000000", "--shards=8")
	for round := range envInt(t, "E2E_RESTARTS", 3) {
		var recipients []string
		for i := range 24 {
			recipients = append(recipients, fmt.Sprintf("to%d-%d", round, i))
		}
		a, b := fmt.Sprint("a", round), fmt.Sprint("b", round)
		tokens := c.people(1, append([]string{a, b}, recipients...)...)
		node, other := c.nodes[round%3], c.nodes[(round+1)%3]
		send := func(through *server, sender string) func() error {
			token, to := tokens[sender+"/1"], slices.Clone(recipients)
			for i := range 6 {
				group, _ := through.groupDevice(t, token).create(recipients[4*i : 4*i+4]...)
				to = append(to, group)
			}
			return through.sendWithoutRetries(token, to)
		}
		stopA, stopB := send(other, a), send(c.nodes[(round+2)%3], b)
		if round == 0 {
			node.drainAndUndrain(other, tokens[recipients[0]+"/1"])
		}
		node.stop()
		node.restart()
		c.awaitReplicated()
		c.people(1, fmt.Sprint("after", round)) // waits until leadership has moved back
		if err := errors.Join(stopA(), stopB()); err != nil {
			t.Fatalf("restart %d: %v", round, err)
		}
		retried, _ := other.measure("rookery_sends_retried_total")
		t.Logf("restart %d: another node has repeated %v sends", round, retried)
	}
}

// sendWithoutRetries sends to each recipient until stop is called. That returns the first answer
// which was not the expected sent.
func (s *server) sendWithoutRetries(token string, recipients []string) (stop func() error) {
	conn, _, err := s.hello(token)
	if err != nil {
		s.t.Fatal(err)
	}
	conn.SetReadLimit(1 << 20)
	var stopped atomic.Bool
	result := make(chan error, 1)
	go func() {
		var err error
		for order := uint64(1); err == nil && !stopped.Load(); order += 2 {
			err = sendTwoToEach(s.t.Context(), conn, recipients, order)
			pauseProbe()
		}
		result <- err
	}()
	return func() error {
		defer conn.CloseNow()
		stopped.Store(true)
		return <-result
	}
}

func sendTwoToEach(ctx context.Context, conn *websocket.Conn, recipients []string, order uint64) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	open := map[string]uint64{}
	var lines []string
	for i := range uint64(2) {
		for _, to := range recipients {
			id := newID()
			open[id], lines = order+i, append(lines, sendText(2, id, to, "hello"))
			if history.IsGroup(to) {
				open[id]++ // its creation is the first entry
			}
		}
	}
	if err := conn.Write(ctx, websocket.MessageText, []byte(strings.Join(lines, "\n"))); err != nil {
		return err
	}
	for len(open) > 0 {
		_, data, err := conn.Read(ctx)
		if err != nil {
			return err
		}
		frames, err := parseFrames(string(data))
		if err != nil {
			return err
		}
		for _, f := range frames {
			if f.Error != nil || f.Sent != nil && f.Sent.Order != open[f.Sent.ID] {
				return fmt.Errorf("at order %d: %s", order, f.text)
			}
			if f.Sent != nil {
				delete(open, f.Sent.ID)
			}
		}
	}
	return nil
}

// drainAndUndrain checks that `ctl drain` empties the node until `ctl undrain`.
func (s *server) drainAndUndrain(other *server, token string) {
	t := s.t
	ctl := func(command, want string) error {
		out, err := exec.Command(binary(t), "ctl", "--admin", s.adminAddress(), command).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			return errors.Join(err, errors.New(string(out)))
		}
		return nil
	}
	expect := func(serves bool) {
		eventually(t, fmt.Sprint("the node serves: ", serves), func() error {
			code, _ := s.rest("GET /servingz", "", "")
			_, nodes := other.rest("GET /v1/nodes", token, "")
			if (code == http.StatusOK) != serves || strings.Contains(fmt.Sprint(nodes), s.address) != serves {
				return fmt.Errorf("/servingz is %d, and another node lists %v", code, nodes)
			}
			return nil
		})
	}
	conn, _, err := s.hello(token)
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
	eventually(t, "the node is drained", func() error { return ctl("drain", "no sessions and leads no shard") })
	closed(t, "a client of the drained node", <-ended, websocket.StatusServiceRestart, "restarting")
	expect(false)
	if _, _, err := s.hello(token); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("a new client of the drained node: %v", err)
	}
	if err := ctl("undrain", "takes clients"); err != nil {
		t.Fatal(err)
	}
	expect(true)
}
