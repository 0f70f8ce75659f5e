package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

const (
	historyPage     = 50
	historyWindow   = 64
	historyRestarts = 5
)

// historyRun measures stored history.
type historyRun struct {
	*History
	env    *Env
	result *report.Result
	// Each user with an even index has written to the next.
	single, short, long []target.User
}

func (h *historyRun) measure(ctx context.Context) error {
	n := h.env.Node
	if err := n.Reset(ctx); err != nil {
		return err
	}
	if err := h.fill(ctx); err != nil {
		return err
	}
	if err := h.wake(ctx); err != nil {
		return err
	}
	// The restarts have moved all rows into tables.
	h.result.HistoryBytes = tableBytes(n.About.Data) / float64(2*(h.Pairs*(1+h.Short)+h.Long))
	return h.page(ctx)
}

// fill leaves every message delivered, and in the store.
func (h *historyRun) fill(ctx context.Context) (err error) {
	e, pairs := h.env, 2*h.Pairs+1
	prefix, run, err := newRun()
	if err != nil {
		return err
	}
	made, err := e.Node.MakeNamedUsers(ctx, func(i int) string { return fmt.Sprint(prefix, i) }, 2*pairs)
	if err != nil {
		return err
	}
	h.single, h.short, h.long = made[:2*h.Pairs], made[2*h.Pairs:4*h.Pairs], made[4*h.Pairs:]
	s := &load.Setup{Targets: e.Node.Addresses(), Run: run, Users: appendUsers(nil, made), Payload: e.Payload, Subnet: 1, Seed: e.Seed, AckDelay: e.AckDelay}
	for i := range pairs {
		s.Flows = append(s.Flows, load.Flow{User: 2 * i, To: 2*i + 1})
	}
	w := &World{env: e, devs: 2 * pairs, spans: [][]load.Span{{{To: 2 * pairs}}}, flows: [][]load.Span{{{To: pairs}}}}
	defer func() { err = errors.Join(err, w.Close()) }()
	if w.fleet, err = e.start(ctx, 1); err != nil {
		return err
	}
	if _, err := w.fleet.All(ctx, load.Order{Setup: s}); err != nil {
		return err
	}
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return err
	}
	total := 0
	for i, messages := range []int{1, h.Short, h.Long} {
		d := &load.Drive{Window: min(messages, historyWindow), Limit: messages, From: i * h.Pairs, To: min((i+1)*h.Pairs, pairs)}
		total += messages * (d.To - d.From)
		e.Printf("filling conversations of %d messages", messages)
		if _, err := w.fleet.All(ctx, load.Order{Drive: d}); err != nil {
			return err
		}
		if _, err := w.wait(ctx, "fill", backlogTimeout, func(s load.Status) bool { return s.Tally.Accepted >= uint64(total) }); err != nil {
			return err
		}
	}
	return errors.Join(w.halt(ctx), w.settle(ctx, "fill", 0, phonesSettle), w.audit(ctx, h.result), w.Cut(ctx, 0, Everybody), w.cool(ctx))
}

// wake times each user's first request after a restart, which finds no row in the cache.
func (h *historyRun) wake(ctx context.Context) error {
	reader := h.env.Node.NewReader()
	defer reader.Close()
	var micros [3][]float64
	for range historyRestarts {
		reader.Close()
		if _, err := (&World{env: h.env}).crash(ctx); err != nil {
			return err
		}
		if err := pass(ctx, 2*time.Second); err != nil { // for the work that follows a start
			return err
		}
		for left := len(h.single); left > 0; left-- { // the few users of the long one do not come first
			for kind, users := range [][]target.User{h.single, h.short, h.long} {
				if left > len(users) {
					continue
				}
				_, took, err := reader.Get(ctx, users[left-1], "/v1/devices")
				if err != nil {
					return err
				}
				micros[kind] = append(micros[kind], took)
			}
		}
	}
	h.result.HistoryWake, h.result.HistoryWakeLong = report.GrowthOf(micros[0], micros[1]), report.GrowthOf(micros[0], micros[2])
	return nil
}

// page reads the long conversation backwards, in turns with short ones.
func (h *historyRun) page(ctx context.Context) error {
	reader := h.env.Node.NewReader()
	defer reader.Close()
	var micros [2][]float64
	var before [2]string
	for i := range h.Long / historyPage {
		pages := h.Short / historyPage
		if i%pages == 0 {
			before[0] = ""
		}
		at := i / pages % len(h.short)
		for kind, pair := range [][]target.User{{h.short[at], h.short[at^1]}, h.long} {
			body, took, err := reader.Get(ctx, pair[0], fmt.Sprintf("/v1/conversations/%s/messages?limit=%d%s", pair[1].Name, historyPage, before[kind]))
			if err != nil {
				return err
			}
			var page struct {
				Messages []json.RawMessage
				Before   string
			}
			if json.Unmarshal(body, &page) != nil || len(page.Messages) != historyPage {
				return fmt.Errorf("a page has %d messages instead of %d: history is missing, or --payload is too large for a full page", len(page.Messages), historyPage)
			}
			micros[kind], before[kind] = append(micros[kind], took), "&before="+page.Before
		}
	}
	h.result.HistoryPage = report.GrowthOf(micros[0], micros[1])
	return nil
}
