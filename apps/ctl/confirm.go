package ctl

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/status"
)

// inputTimeout is how long a command waits for an answer or a password.
const inputTimeout = 5 * time.Minute

// confirm asks for confirmation before a command erases data. Without a terminal, the command needs --yes. The cost
// parameter describes the loss, and is printed as "This <cost>."
func (c *call) confirm(ctx context.Context, cost, question string) error {
	if c.yes {
		return nil
	}
	if c.terminal == nil {
		return fmt.Errorf("this %s; confirm with --yes", cost)
	}
	fmt.Fprintf(c.prompt, "This %s.\n%s [y/N] ", cost, question)
	if !c.agrees(ctx) {
		return errors.New("nothing was changed")
	}
	return nil
}

// confirmRemoval asks an operator at a terminal before a removal that costs redundancy or data.
func (c *call) confirmRemoval(ctx context.Context, name string) error {
	if c.terminal == nil || c.yes {
		return nil
	}
	s, err := c.fetchStatus(ctx)
	if err != nil {
		return err
	}
	number, _ := strconv.ParseUint(name, 10, 16) // 0 is no member's number
	at := slices.IndexFunc(s.Members, func(m status.Member) bool { return m.Node == name || uint64(m.Number) == number })
	if at < 0 {
		return nil // the node refuses the name
	}
	cost := removalCost(s, s.Members[at], c.force)
	if cost == "" {
		return nil
	}
	fmt.Fprintf(c.prompt, "%sA removed node can return only with an empty data directory.\nRemove node %d? [y/N] ", cost, s.Members[at].Number)
	if !c.agrees(ctx) {
		return errors.New("nothing was removed")
	}
	return nil
}

// agrees reads the answer to a question from the terminal.
func (c *call) agrees(ctx context.Context) bool {
	answer := make(chan string, 1)
	go func() { // a read cannot be cancelled, but the process exits
		line, _ := bufio.NewReader(c.terminal).ReadString('\n') // no line means no
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case a := <-answer:
		return a == "y" || a == "yes"
	case <-ctx.Done():
	case <-time.After(inputTimeout):
	}
	return false
}

func removalCost(s status.Cluster, m status.Member, force bool) (cost string) {
	staying := func(o status.Member) bool {
		return slices.Contains(o.Roles, control.RoleData) && o.State != control.Leaving.String()
	}
	left := len(slices.DeleteFunc(slices.Clone(s.Members), func(o status.Member) bool { return o.Node == m.Node || !staying(o) }))
	switch {
	case !staying(m) || left >= control.Replicas || left == 0: // the cluster refuses to remove its last data node
	case left == 1:
		cost = "One data node would be left, with the only copy of all data. Add a node first to avoid that.\n"
	default:
		cost = "Two data nodes would be left, with two replicas instead of three: if either fails, the cluster stops. Add a node first to avoid that.\n"
	}
	if force && slices.Contains(m.Roles, control.RoleData) {
		cost += "--force does not wait for its replicas to move: data that is stored only on this node is lost.\n"
	}
	return cost
}
