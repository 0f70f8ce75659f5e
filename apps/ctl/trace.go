package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// trace runs `trace` with the words that follow it.
func (c *call) trace(ctx context.Context, words []string) error {
	if len(words) != 1 {
		return fmt.Errorf("%w: use trace USER", ErrUsage)
	}
	c.period = cmp.Or(c.period, limits.TraceDefault)
	c.http.Timeout += c.period

	path := "/v1/users/" + idSegment(words[0]) + "/trace?for=" + url.QueryEscape(c.period.String())
	request, err := c.newRequest(ctx, http.MethodPost, path, nil)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return c.noResponse(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return c.refusal(response)
	}
	return c.followTrace(ctx, response.Body)
}

// followTrace prints events up to the last, which it makes itself after Ctrl-C.
func (c *call) followTrace(ctx context.Context, body io.Reader) error {
	lines, dropped := json.NewDecoder(body), 0
	var missing []uint16 // nodes
	for {
		var e observe.Event
		switch err := lines.Decode(&e); {
		case err != nil && ctx.Err() != nil:
			e = observe.Event{Time: time.Now().UTC(), What: observe.Ended, Lines: dropped}
		case err != nil:
			return fmt.Errorf("the trace ended early, because the node at %s stopped or the output was not read: %w", c.admin, err)
		}

		dropped += e.Lines
		if e.What == observe.Unanswered {
			missing = append(missing, e.Node)
		}
		if err := c.printEvent(e, missing); err != nil || e.What == observe.Ended {
			return err
		}
	}
}

func (c *call) printEvent(e observe.Event, missing []uint16) error {
	if c.json {
		return json.NewEncoder(c.out).Encode(e) // an event has no text of a user but valid ids
	}

	var line string
	switch e.What {
	case observe.Started:
		line = fmt.Sprintf("Tracing the messages of %s for %v. Times are UTC. Press Ctrl-C to stop.", shown(e.User), c.period)
	case observe.Unanswered:
		line = fmt.Sprintf("Node %d does not answer, so its events are missing until you start the trace again: %s", e.Node, shown(e.Reason))
	case observe.Dropped:
		line = fmt.Sprintf("Node %d dropped %d lines.", e.Node, e.Lines)
	case observe.Ended:
		line = fmt.Sprintf("The trace has ended. %d lines were dropped.", e.Lines)
		for _, node := range missing {
			line += fmt.Sprintf(" Events from node %d are missing.", node)
		}
	case observe.Connected, observe.Closed:
		line = shown(connectionLine(e))
	default:
		line = shown(messageLine(e))
	}
	_, err := fmt.Fprintln(c.out, line)
	return err
}

func connectionLine(e observe.Event) string {
	line := fmt.Sprintf("%s  node %d  %-10s  device=%s/%d", e.Time.Format("15:04:05.000"), e.Node, e.What, e.User, e.Device)
	if e.What == observe.Closed {
		line += fmt.Sprintf("  code=%d  reason=%s", e.Code, e.Reason)
	}
	return line
}

func messageLine(e observe.Event) string {
	line := fmt.Sprintf("%s  node %d  %-10s  %-36s  %s -> %s",
		e.Time.Format("15:04:05.000"), e.Node, e.What, cmp.Or(e.ID, "-"), cmp.Or(e.From, "?"), cmp.Or(e.To, "?"))
	if e.Order != 0 {
		line += fmt.Sprintf("  order=%d", e.Order)
	}
	if e.Device != 0 {
		line += fmt.Sprintf("  device=%s/%d", e.User, e.Device)
	} else if e.User != "" {
		line += "  at=" + e.User
	}
	if e.Seq != 0 {
		line += fmt.Sprintf("  seq=%d", e.Seq)
	}
	if e.Reason != "" {
		line += "  reason=" + e.Reason
	}
	return line
}
