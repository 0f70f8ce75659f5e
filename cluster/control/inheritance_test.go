package control

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

const ttl = "time-to-live"

// choices are the values that the nodes of a history may state.
var choices = map[string][]string{
	ttl:               {nanos(time.Hour), nanos(7 * 24 * time.Hour), nanos(365 * 24 * time.Hour)},
	"registration":    {`"open"`, `"invite"`, `"closed"`},
	"directory":       {"true", "false"},
	"webhook-url":     {`""`, `"https://a"`, `"https://b"`},
	"webhook-users":   {`["bot"]`},
	"before-send-url": {`"https://a"`},
}

func nanos(d time.Duration) string { return strconv.FormatInt(int64(d), 10) }

// Whatever an operator starts, restarts, removes, restores and upgrades:
//   - no node changes another, and a node keeps what it has inherited until it states that setting or the operator unsets it;
//   - a new or restored node has the values on which the members agree, and an upgrade changes no value;
//   - all nodes obey one time-to-live, which falls only when each data node states a lower one, and never in a restore.
//
// The first and the last rule conflict when one data node raises the limit. The limit then rises for all.
func TestOneNodesSettingsChangeOnlyThatNode(t *testing.T) {
	for seed := range uint64(48) {
		h := &history{t: t, random: rand.New(rand.NewPCG(seed, 0)), log: []string{fmt.Sprint("seed ", seed)}}
		h.found(rows{}, []feature.Level{feature.Oldest, feature.Newest}[seed%2], h.settings())
		for range 30 {
			h.step()
		}
	}
}

// history is a cluster, and what its operator has done.
type history struct {
	t      *testing.T
	random *rand.Rand
	log    []string

	*node
	started map[string]Member // as the nodes describe themselves, stopped gateways included
	starts  int
}

// outcome is what each member obeys, by its id.
type outcome map[string]obeyed

type obeyed struct {
	values    service.Values // without the empty ones
	inherited service.Inheritance
}

func (h *history) step() {
	v, before := h.c.View(), h.outcome()
	m := h.started[slices.Sorted(maps.Keys(h.started))[h.random.IntN(len(h.started))]]
	row, isMember := v.Node(m.Node)

	switch dice := h.random.IntN(20); {
	case dice < 2 && v.Level < feature.Newest:
		h.upgrade(before)
	case dice < 1:
		h.restore(before)
	case dice < 7:
		m = h.add()
		h.checkOthers(before, Member{}, false)
		h.checkNewcomer(v, before, m)
	case dice < 11 && isMember && !m.Has(RoleData):
		h.note("gateway %d stops", row.Number)
		h.do(func(done func(error)) { h.c.Expire(row, done) })
		h.checkOthers(before, row, false)
	case dice < 11 && isMember && len(v.OtherDataNodes(m.Node)) > 0:
		h.note("node %d is removed", row.Number)
		h.do(func(done func(error)) { h.c.Remove(row.Number, done) })
		delete(h.started, m.Node)
		h.checkOthers(before, row, false)
	case dice == 19:
		h.unset(before)
	default:
		h.restart(m)
		h.checkOthers(before, row, true)
	}
}

func (h *history) settings() service.Values {
	stated := service.Values{"webhook-secret-file": service.File}
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		if h.random.IntN(3) == 0 {
			stated[name] = choices[name][h.random.IntN(len(choices[name]))]
		}
	}
	return stated
}

// describe is what a node does at its start.
func (h *history) describe(m Member, stated service.Values) Member {
	h.starts++
	m.Incarnation, m.Supports, m.Stated, m.Limits = uint64(h.starts), feature.Newest, stated, Limits{}
	if !m.Has(RoleData) {
		delete(stated, ttl)
		delete(stated, "webhook-url")
		delete(stated, "webhook-users")
	} else if own, err := strconv.ParseInt(stated[ttl], 10, 64); err == nil {
		m.Limits.TimeToLive = time.Duration(own)
	} else {
		m.Limits.TimeToLive = limits.TimeToLive
	}
	h.started[m.Node] = m
	return m
}

func (h *history) found(r rows, level feature.Level, stated service.Values) {
	h.started, h.node = map[string]Member{}, newNode(h.t, r)
	first := h.describe(member(1), stated)
	h.c.config.Self, h.c.config.Level, h.c.config.Shards = first, level, 1
	h.note("node 1 begins at level %d with %v", level, stated)
	h.lead()
	h.join(first)
}

func (h *history) add() Member {
	m := member(h.starts + 1)
	m.Roles = [][]string{{RoleData, RoleGateway}, {RoleData}, {RoleGateway}}[h.random.IntN(3)]
	m = h.describe(m, h.settings())
	h.note("node %d joins as %v with %v", h.join(m).Number, m.Roles, m.Stated)
	return m
}

func (h *history) restart(m Member) {
	stated := m.Stated
	if h.random.IntN(4) > 0 {
		stated = h.settings()
	}
	m = h.describe(m, stated)
	h.note("node %d restarts with %v", h.join(m).Number, stated)
}

func (h *history) unset(before outcome) {
	name := slices.Sorted(maps.Keys(choices))[h.random.IntN(len(choices))]
	h.note("%s is unset", name)
	next := &controlpb.Settings{Version: h.c.View().Settings().GetVersion() + 1}
	h.c.View().EndInherited(next, name)
	h.do(func(done func(error)) { h.c.PutSettings(next, done) })

	for id, now := range h.outcome() {
		h.expect(name == ttl || now.inherited[name].Value == "", "a node still inherits %s", name)
		for other := range choices {
			h.expect(other == name || now.values[other] == before[id].values[other], "%s changes too", other)
		}
	}
}

func (h *history) upgrade(before outcome) {
	h.note("the upgrade is finalized")
	members := slices.Sorted(maps.Keys(before))
	h.do(func(done func(error)) { h.c.RaiseLevel(feature.Newest, members, false, done) })
	h.checkUnchanged(before)
}

// checkUnchanged compares what the members obey, at once and after each has described itself again.
func (h *history) checkUnchanged(before outcome) {
	for _, describes := range append([]string{""}, slices.Sorted(maps.Keys(before))...) {
		if describes != "" {
			h.join(h.started[describes]) // as Admission.Complete does
		}
		for id, now := range h.outcome() {
			h.expect(maps.Equal(now.values, before[id].values), "a node goes from %v to %v", before[id].values, now.values)
		}
	}
}

func (h *history) restore(before outcome) {
	var old Setup
	v := h.c.View()
	if err := v.KeyRows(old.Take); err != nil {
		h.t.Fatal(err)
	}
	key, value, err := SettingsRow(old.Next(v.Level))
	if err != nil {
		h.t.Fatal(err)
	}

	r := rows{}
	r.Put(append(prefix(0), key[1:]...), value)
	h.found(r, feature.Newest, h.settings())
	h.checkNewcomer(v, before, h.c.config.Self)

	was, now := before[v.Members[0].Node].values[ttl], h.outcome()[h.c.config.Self.Node].values[ttl]
	h.expect(!service.Safer(ttl, was, now), "the restore lowers the limit from %s to %s", was, now)
}

func (h *history) outcome() outcome {
	all, v := outcome{}, h.c.View()
	for _, row := range v.Members {
		m := h.started[row.Node]
		inherited := v.Inheritance(m, v.Settings())
		values := InForce(m.Stated, inherited, v.Settings())
		maps.DeleteFunc(values, func(_, value string) bool { return value == `""` })
		if values[ttl] == "" {
			values[ttl] = nanos(limits.TimeToLive)
		}
		all[m.Node] = obeyed{values, inherited}
	}
	return all
}

// checkOthers checks the members that stay, after one node has started or left.
func (h *history) checkOthers(before outcome, changed Member, restarted bool) {
	after := h.outcome()
	for id, now := range after {
		was, stays := before[id]
		if !stays {
			continue
		}
		for name := range choices {
			switch {
			case name == ttl:
				h.checkLimit(after, was.values[ttl], now.values[ttl], restarted)
			case id != changed.Node:
				h.expect(now.values[name] == was.values[name], "%s goes from %q to %q on another node", name, was.values[name], now.values[name])
			case h.started[id].Stated[name] == "":
				h.expect(now.inherited[name].Value == was.inherited[name].Value, "the node's inherited %s changes", name)
			}
		}
	}
}

func (h *history) checkLimit(after outcome, was, now string, restarted bool) {
	for id, other := range after {
		m := h.started[id]
		h.expect(other.values[ttl] == now, "the nodes obey both %s and %s", now, other.values[ttl])
		h.expect(!service.Safer(ttl, m.Stated[ttl], now), "a node obeys %s, below its own %s", now, m.Stated[ttl])
		if m.Has(RoleData) && service.Safer(ttl, was, now) {
			h.expect(restarted && m.Stated[ttl] != "", "the limit falls from %s to %s", was, now)
		}
	}
}

func (h *history) checkNewcomer(was *View, before outcome, m Member) {
	now := h.outcome()[m.Node]
	for name := range choices {
		values := map[string]bool{}
		for _, o := range before {
			values[o.values[name]] = true
		}
		ofLastGateway := was.Settings().GetRemembered()[name] != nil
		if len(values) == 1 && m.Stated[name] == "" && !ofLastGateway {
			h.expect(values[now.values[name]], "the new node has %s=%q, and the members %v", name, now.values[name], values)
		}
	}
}

func (h *history) note(format string, args ...any) {
	h.log = append(h.log, fmt.Sprintf(format, args...))
}

func (h *history) expect(ok bool, format string, args ...any) {
	if !ok {
		h.t.Fatalf("%s, after:\n%s", fmt.Sprintf(format, args...), strings.Join(h.log, "\n"))
	}
}
