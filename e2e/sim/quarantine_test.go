package sim

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// bug is where an actor's code fails.
type bug string

const (
	panicOnLoad  bug = "panics on load"
	senselessRow bug = "has a row that makes no sense"
	panicOnTick  bug = "panics on a timer"
	panicOnStep  bug = "panics on a step from another actor"
	panicInQuery bug = "panics in a query"
)

var allBugs = []bug{panicOnLoad, senselessRow, panicOnTick, panicOnStep, panicInQuery}

// bugs are planted in users, groups and branches. Some are fixed during the other faults, and one outlasts them.
type bugs struct {
	in      map[string]bug // by actor; empty once it is fixed
	lasting string
	met     map[bug]int
	direct  []history.Sent
	shown   map[string]bool // by device and id
}

func (w *world) anyActor() string {
	switch id := w.chats[w.random.IntN(len(w.chats))].id; w.random.IntN(4) {
	case 0:
		return id
	case 1:
		return group.BranchID(id)
	}
	return w.devices[w.random.IntN(len(w.devices))].me.User
}

func (w *world) planBug(from, to micros) {
	id, what := w.anyActor(), allBugs[w.random.IntN(len(allBugs))]
	if w.bugs.lasting == "" {
		w.bugs.lasting, to = id, from+w.shape.chaos
	}
	w.during(from, to, func() { w.bugs.in[id] = what }, func() { w.bugs.in[id] = "" }, "%s %s", id, what)
}

func (b *bugs) strikes(id string, what bug) bool {
	if b.in[id] != what {
		return false
	}
	b.met[what]++
	return true
}

func (b *bugs) see(e history.Event) {
	switch e := e.(type) {
	case history.Sent:
		if !history.IsGroup(e.To) {
			b.direct = append(b.direct, e)
		}
	case history.Delivered:
		b.shown[e.Device.String()+e.ID] = true
	}
}

func (b *bugs) plantIn(kinds actor.Kinds) {
	for i, kind := range kinds {
		kinds[i].Load = func(id string, rows actor.Rows, attachments []actor.Attachment) (actor.Core, error) {
			if b.strikes(id, panicOnLoad) {
				panic(panicOnLoad)
			}
			if b.strikes(id, senselessRow) {
				return nil, errors.New(string(senselessRow))
			}
			core, err := kind.Load(id, rows, attachments)
			return buggyCore{core, id, b}, err
		}
	}
}

type buggyCore struct {
	actor.Core
	id   string
	bugs *bugs
}

// Step fails after the real step, which leaves the core ahead of its rows.
func (c buggyCore) Step(ctx actor.Context, in actor.Input) actor.Output {
	out := c.Core.Step(ctx, in)
	_, tick := in.(actor.Tick)
	_, relayed := in.(actor.Relayed)
	if tick && c.bugs.strikes(c.id, panicOnTick) || relayed && c.bugs.strikes(c.id, panicOnStep) {
		panic("planted")
	}
	if c.bugs.strikes(c.id, senselessRow) {
		return actor.Output{Err: errors.New(string(senselessRow))}
	}

	for i, e := range out.Effects {
		if read, ok := e.(actor.ReadRows); ok && c.bugs.strikes(c.id, panicInQuery) {
			read.Query = buggyQuery{read.Query}
			out.Effects[i] = read
		} else if post, ok := e.(actor.Post); ok && post.Query != nil && c.bugs.strikes(c.id, panicInQuery) {
			post.Query = buggyQuery{post.Query}
			out.Effects[i] = post
		}
	}
	return out
}

func (c buggyCore) EarlyReceipts(ack *nodepb.Ack, steps []*storepb.Step) ([]*storepb.Step, bool) {
	return c.Core.(actor.AckDeferrer).EarlyReceipts(ack, steps)
}

type buggyQuery struct{ actor.Query }

func (q buggyQuery) Run(rows actor.Rows) (proto.Message, error) {
	_, _ = q.Query.Run(rows)
	panic(panicInQuery)
}

// hostLog fails the run if an actor without a planted bug fails, which the host would otherwise survive.
func (w *world) hostLog() *slog.Logger {
	return slog.New(slog.NewTextHandler(hostErrors{w}, &slog.HandlerOptions{Level: slog.LevelError}))
}

type hostErrors struct{ *world }

func (w hostErrors) Write(line []byte) (int, error) {
	if w.bugs != nil {
		for id := range w.bugs.in {
			if bytes.Contains(line, []byte("="+id+" ")) {
				return len(line), nil
			}
		}
	}
	w.fault("%s", line)
	return len(line), nil
}

// outlastBug checks that everybody else is served in full while one actor still fails. Then it fixes that one too.
func (w *world) outlastBug() {
	b := w.bugs
	for id := range b.in {
		if id != b.lasting {
			b.in[id] = ""
		}
	}
	for end := w.now + 90*second; len(w.faults) == 0; w.until(250*millisecond, nil) {
		err := w.heldUpBy(strings.TrimPrefix(b.lasting, group.BranchID("")))
		if err == nil {
			break
		}
		if w.now > end {
			w.fault("%s %s, and holds up others: %w", b.lasting, b.in[b.lasting], err)
		}
	}
	b.in[b.lasting] = ""
}

// heldUpBy returns a message that has not arrived, although it has nothing to do with a user or group.
func (w *world) heldUpBy(faulty string) error {
	for _, d := range w.devices {
		if d.me.User == faulty {
			continue
		}
		if slices.ContainsFunc(d.outbox, func(o *outgoing) bool { return o.to != faulty }) {
			return fmt.Errorf("%s cannot send", d)
		}
		for _, m := range w.bugs.direct {
			isCopy := m.Device.User == d.me.User && m.Device != d.me
			if (m.To == d.me.User || isCopy) && !w.bugs.shown[d.me.String()+m.ID] {
				return fmt.Errorf("%s lacks %s", d.me, m.ID)
			}
		}
	}
	for _, err := range w.judge.Undelivered() {
		if !strings.Contains(err.Error(), faulty) {
			return err
		}
	}
	return nil
}

// Random actors fail in each way, while leaders change and batches are lost. No other actor may fail or
// wait, and once the bugs are fixed, the faulty ones get all that was accepted for them.
func TestActorsFailAlone(t *testing.T) {
	met := map[bug]int{}
	for seed := range seeds(t, seedCount(t)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.theme, w.shape.chaos, w.shape.mailbox = plantedBugs, 8*second, limits.MailboxEntries
		w.bugs = &bugs{in: map[string]bug{}, met: met, shown: map[string]bool{}}
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
	}
	if seedCount(t) >= enough && len(met) < len(allBugs) {
		t.Errorf("some kind of bug never struck: %v", met)
	}
	t.Log(met)
}
