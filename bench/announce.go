package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/scenario"
)

// nodeStart is about what starting and stopping one node takes.
const nodeStart = 3 * time.Second

// announce says what the runs will do, and returns how long they should take.
func (o *options) announce(p Program, s scenario.Scenario) time.Duration {
	nodes, where := len(splitList(o.admin)), "the server at "+o.address
	if o.self {
		nodes, where = o.nodes, "a temporary node"
	}
	if o.self && nodes > 1 {
		where = fmt.Sprintf("%d temporary nodes", nodes)
	}

	what, takes := scenario.Outline(s, o.parsed, nodes)
	if o.self {
		takes += time.Duration(nodes) * nodeStart
	}
	takes = time.Duration(o.runs) * (takes + 2*o.probe)
	name := s.Name()
	if o.part != nil {
		name, takes = name+", "+o.part.String(), takes+max(0, time.Until(o.startAt))
	}
	fmt.Fprintf(p.Out, "%s, on %s:\n%s.\n", name, where, what)
	fmt.Fprintf(p.Out, "This takes about %s. Press Ctrl-C to stop early.\n", roughly(takes))
	return takes
}

var errDeclined = errors.New("bench: cancelled; add --self to start a temporary node, or try rookery bench quick")

// confirm asks a person before the bench fills the node at the default address, which is often that of `make run`.
func (o *options) confirm(ctx context.Context, p Program) error {
	if o.self || o.adminGiven || !p.Interactive {
		return nil
	}
	fmt.Fprintf(p.Err, "\nWithout --self or --admin, the benchmark creates its accounts on the node at %s.\n", o.admin)
	if !o.deleteUsers {
		fmt.Fprint(p.Err, "The accounts are not deleted afterwards. ")
	}
	fmt.Fprint(p.Err, "Continue? [y/N] ")

	answered := make(chan string, 1)
	go func() { // after Ctrl-C it ends with the process
		line, _ := bufio.NewReader(p.In).ReadString('\n')
		answered <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answered:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
	}
	return errDeclined
}
