package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// steadyLooks is how many looks in a row, a pause apart, must find nothing wrong. A leader
// needs some seconds to notice that a follower has died.
const steadyLooks = 10

var errNoAnswer = errors.New("no node answers")

// checkMetrics is `status --check --metrics`, for a caller that cannot reach an admin address,
// such as the Helm chart's hook.
func (c *call) checkMetrics(ctx context.Context) error {
	if _, _, err := net.SplitHostPort(c.metrics); err != nil || strings.Contains(c.metrics, "/") {
		return fmt.Errorf("%w: --metrics takes host:port", ErrUsage)
	}
	steady, absent := 0, false
	err := c.await(ctx, c.pause, steadyLooks, func(ctx context.Context) error {
		err := c.lookAtMetrics(ctx)
		dns, _ := errors.AsType[*net.DNSError](err)
		if absent = c.allowAbsent && dns != nil && dns.IsNotFound; err != nil && !absent {
			steady = 0
			return err
		}
		if steady++; steady < steadyLooks {
			return errUnconfirmed
		}
		return nil
	})
	switch {
	case err != nil:
	case absent:
		fmt.Fprintf(c.out, "OK: %s has no address, so there is no cluster yet.\n", c.metrics)
	default:
		fmt.Fprintln(c.out, "OK: every node that answers is ready, and no Raft group lacks a replica.")
	}
	return err
}

// lookAtMetrics asks every address of the host. One that does not answer may belong to a
// removed node; if it holds a replica, the others report that.
func (c *call) lookAtMetrics(ctx context.Context) error {
	host, port, _ := net.SplitHostPort(c.metrics) // checkMetrics has checked it
	addresses, err := c.lookup(ctx, host)
	if err != nil {
		return err
	}
	results := make(chan error, len(addresses))
	for _, ip := range addresses {
		go func() { results <- lookAtNode(ctx, net.JoinHostPort(ip, port)) }()
	}
	var fault error
	answered := false
	for range addresses {
		if err := <-results; !errors.Is(err, errNoAnswer) {
			answered, fault = true, cmp.Or(fault, err)
		}
	}
	if !answered {
		return fmt.Errorf("%w at %s", errNoAnswer, c.metrics)
	}
	return fault
}

func lookAtNode(ctx context.Context, address string) error {
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, address)
			if err != nil {
				return nil, errNoAnswer
			}
			return conn, nil
		},
	}}
	var text []byte
	for _, path := range []string{"/readyz", "/metrics"} {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
		if err != nil {
			return err
		}
		a, err := client.Do(r)
		if err != nil {
			return err
		}
		text, err = io.ReadAll(io.LimitReader(a.Body, 16<<20))
		if err := errors.Join(err, a.Body.Close()); err != nil {
			return err
		}
		if a.StatusCode != http.StatusOK {
			return fmt.Errorf("%s%s answers %d: %.200s", address, path, a.StatusCode, strings.TrimSpace(string(text)))
		}
	}
	has := func(line string) bool { return strings.Contains("\n"+string(text), "\n"+line) }
	switch {
	case !has("rookery_cluster_groups_under_replicated 0\n"): // also absent while the node's loop is stalled
		return fmt.Errorf("the node at %s leads Raft groups that lack a replica; start the node that is down", address)
	case !has("rookery_cluster_node_problems 0\n"):
		return fmt.Errorf("the node at %s has a problem; run `rookery ctl status` for details", address)
	}
	return nil
}
