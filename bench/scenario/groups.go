package scenario

import (
	"context"
	"errors"
	"flag"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Groups measures the cost of a group message for active, hibernating and offline members, and
// that of a channel's post. Each member has one device, one member of each group sends, and nobody sends
// read marks. The phases are:
//
//   - hibernating: one message to each group, whose members are connected but hibernating. The figure
//     includes the activation of the group itself.
//   - active: --rate messages/s to each group, and then 10 messages/s for the time until the last member has
//     a message. The cost falls as the rate rises, because one ack then covers several messages.
//   - offline: --rate messages/s to a group with only the sender connected. The figure covers only the sending.
//   - channel: 10 posts/s to a channel, with every subscriber connected.
//   - pairs: as the scenario pairs with window 8, to compare with.
//
// --self sets --hibernate-after=3s, and lifts accept-rate and group-deliveries. All users, 18,500 by
// default, must fit into the descriptors of one process.
type Groups struct {
	Phases      string
	Subscribers int
	Members     int
	Groups      int
	Hibernating int
	Rate        float64
	PairUsers   int
	Warm        time.Duration
	During      time.Duration
	Checkpoints int
}

// The cohorts of Groups.
const (
	activeCohort = iota
	hibernatingCohort
	pairCohort
	offlineCohort
	channelCohort
)

const groupPhases = "hibernating,active,offline,channel,pairs"

// slowRate is the messages a second to the channel, and to a group while the time to its last
// member is measured.
const slowRate = 10

// Name of the scenario.
func (*Groups) Name() string { return "groups" }

// Doc of the scenario.
func (*Groups) Doc() string {
	return "cost of fan-out to a channel and to groups, compared with direct messages; group members are idle, active or offline"
}

// Flags of the scenario.
func (g *Groups) Flags(fs *flag.FlagSet) {
	fs.StringVar(&g.Phases, "phases", groupPhases, "phases to run, separated by commas")
	fs.IntVar(&g.Subscribers, "subscribers", 9500, "subscribers of the channel")
	fs.IntVar(&g.Members, "members", 1000, "number of members in each group, including the one sender; limited by the node's group-members setting")
	fs.IntVar(&g.Groups, "groups", 1, "groups of active members")
	fs.IntVar(&g.Hibernating, "hibernating", 5, "number of groups whose members are hibernating (idle and unloaded from memory); each group receives one message")
	fs.Float64Var(&g.Rate, "rate", 50, "messages per second to each active group, and to the offline group")
	fs.IntVar(&g.PairUsers, "pair-users", 2000, "number of users in the phase that sends direct messages (pairs)")
	fs.DurationVar(&g.Warm, "warm", 2*time.Second, "warm-up before the active, channel and pairs phases; excluded from the results")
	fs.DurationVar(&g.During, "during", 10*time.Second, "duration of each phase except the hibernating phase")
	fs.IntVar(&g.Checkpoints, "checkpoints", 3, "minimum number of checkpoints in the active phase; the phase is extended if needed")
}

// Settings shorten the wait for hibernation, and lift the limits on a group's deliveries and on new
// connections, which the members' acks would otherwise slow down.
func (*Groups) Settings() Settings {
	return Settings{CheckpointEvery: checkpointEvery, ServeFlags: []string{
		"--hibernate-after=3s", "--group-deliveries=1000000000", "--accept-rate=100000",
	}}
}

// Validate reports every invalid parameter.
func (g *Groups) Validate() error {
	var f faults
	for name := range strings.SplitSeq(g.Phases, ",") {
		f.check(slices.Contains(strings.Split(groupPhases, ","), name), "phases: %q is not one of %s", name, groupPhases)
	}
	f.check(g.Subscribers >= 1, "subscribers: %d must be greater than 0", g.Subscribers)
	f.check(g.Members >= 2, "members: %d must be at least 2", g.Members)
	f.check(g.Groups >= 1, "groups: %d must be greater than 0", g.Groups)
	f.check(g.Hibernating >= 1, "hibernating: %d must be greater than 0", g.Hibernating)
	f.rate(g.Rate)
	f.even("pair-users", g.PairUsers)
	f.durations(g.During, g.Warm)
	return f.err()
}

func (g *Groups) has(phase string) bool { return slices.Contains(strings.Split(g.Phases, ","), phase) }

// cohorts returns the users of each phase. A phase that is left out has none.
func (g *Groups) cohorts() []Cohort {
	inGroups := func(groups int) Cohort {
		return Cohort{Users: groups * g.Members, Devices: 1, Pattern: InGroups, Members: g.Members}
	}
	all := []Cohort{
		activeCohort:      inGroups(g.Groups),
		hibernatingCohort: inGroups(g.Hibernating),
		pairCohort:        {Users: g.PairUsers, Devices: 1, Pattern: Both},
		offlineCohort:     inGroups(1),
		channelCohort:     {Users: 1 + g.Subscribers, Devices: 1, Pattern: InChannels, Members: 1 + g.Subscribers},
	}
	for _, p := range g.phases() {
		if !g.has(p.name) {
			all[p.cohort].Users = 0
		}
	}
	return all
}

type groupPhase struct {
	name    string
	cohort  int
	measure func(context.Context, *World, *report.Result) error
}

// phases lists pairs last, so that their large checkpoints fall into no other phase.
func (g *Groups) phases() []groupPhase {
	return []groupPhase{
		{"hibernating", hibernatingCohort, g.hibernating},
		{"active", activeCohort, g.active},
		{"offline", offlineCohort, g.offline},
		{"channel", channelCohort, g.channel},
		{"pairs", pairCohort, g.pairs},
	}
}

// Run measures once.
func (g *Groups) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	cohorts, users := g.cohorts(), 0
	for _, c := range cohorts {
		users += c.Users
	}
	if err := env.checkOneWorker(users, "or choose fewer --phases"); err != nil {
		return nil, err
	}
	r := env.newResult(g.Name())
	w, err := env.Build(ctx, Sockets, cohorts...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	// Connect all but the offline members and the subscribers.
	if _, err := w.Connect(ctx, offlineCohort, UpToFirst); err != nil {
		return nil, err
	}
	if g.has("hibernating") || g.has("offline") { // being added has activated the members
		if err := w.cool(ctx); err != nil {
			return nil, err
		}
	}
	for _, p := range g.phases() {
		if !g.has(p.name) {
			continue
		}
		if err := p.measure(ctx, w, r); err != nil {
			return nil, err
		}
	}
	for _, p := range r.Phases {
		if p.Refused > 0 {
			r.Invalidate("%s: the node refused %d sends %v: lower --rate, or raise its group-deliveries and rate-sends", p.Name, p.Refused, p.Codes)
		}
	}
	return r, w.Finish(ctx, r)
}

// perMember divides a figure per message among the members who receive the message.
func (g *Groups) perMember(v float64) float64 { return v / float64(g.Members-1) }

func (g *Groups) hibernating(ctx context.Context, w *World, r *report.Result) error {
	p, err := w.round(ctx, roundSpec{
		name: "hibernating", cohort: hibernatingCohort, drive: load.Drive{Rate: slowRate, Limit: 1},
		messages: g.Hibernating, online: g.Members - 1, ackDelay: w.env.AckDelay,
	})
	if err != nil {
		return err
	}
	checkCold(r, p, g.Hibernating*(g.Members-1))
	r.Phases = append(r.Phases, p)
	r.HibernatingMember.Micros = g.perMember(p.ServerCPUPerMillion)
	return w.settle(ctx, p.Name, 0, 0)
}

func (g *Groups) active(ctx context.Context, w *World, r *report.Result) error {
	p, err := w.Measure(ctx, PhaseSpec{
		Name: "active", Group: activeCohort, Drive: load.Drive{Rate: g.Rate * float64(g.Groups)}, Warm: g.Warm, During: g.During,
		Checkpoints: g.Checkpoints, Most: max(g.During, 45*time.Second),
	})
	if err != nil {
		return err
	}
	if p.Checkpoints < float64(g.Checkpoints) {
		r.Note("%s: only %.0f checkpoints instead of %d, so the reported bytes written per delivery are too low", p.Name, p.Checkpoints, g.Checkpoints)
	}
	r.ActiveMember.Micros = p.DeliveryMicros()
	if deliveries := p.DeliveriesPerSecond * p.Seconds; deliveries > 0 {
		r.BytesWrittenPerDelivery = float64(p.BytesWritten) / deliveries
	}
	r.DeliveriesPerSecond = p.DeliveriesPerSecond
	slow, err := w.Measure(ctx, PhaseSpec{
		Name: "active, 10/s", Group: activeCohort, Drive: load.Drive{Rate: slowRate * float64(g.Groups)}, During: g.During,
	})
	r.Phases = append(r.Phases, p, slow)
	r.LastMemberMs = slow.LastMemberMs
	return err
}

// offline sends while only the sender is connected. The members then connect, so that the ledger
// sees their deliveries.
func (g *Groups) offline(ctx context.Context, w *World, r *report.Result) error {
	n := int(math.Ceil(g.Rate * g.During.Seconds()))
	p, err := w.round(ctx, roundSpec{name: "offline", cohort: offlineCohort, drive: load.Drive{Rate: g.Rate, Limit: n}, messages: n})
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, p)
	r.OfflineMember.Micros = g.perMember(p.ServerCPUPerMillion)
	if _, err := w.Connect(ctx, offlineCohort, Everybody); err != nil {
		return err
	}
	return w.settle(ctx, p.Name, 0, 0)
}

// channel posts while every subscriber is connected. They leave afterwards, so that no other phase pays for them.
func (g *Groups) channel(ctx context.Context, w *World, r *report.Result) error {
	if _, err := w.Connect(ctx, channelCohort, Everybody); err != nil {
		return err
	}
	p, err := w.Measure(ctx, PhaseSpec{Name: "channel", Group: channelCohort, Drive: load.Drive{Rate: slowRate}, Warm: g.Warm, During: g.During})
	r.Phases = append(r.Phases, p)
	r.Subscriber.Micros, r.LastSubscriberMs = p.DeliveryMicros(), p.LastMemberMs
	return errors.Join(err, w.Cut(ctx, channelCohort, Everybody))
}

// pairs measures the unit in which the other figures are also given.
func (g *Groups) pairs(ctx context.Context, w *World, r *report.Result) error {
	p, err := w.Measure(ctx, PhaseSpec{Name: "pairs", Group: pairCohort, Drive: load.Drive{Window: 8}, Warm: g.Warm, During: g.During})
	r.Phases = append(r.Phases, p)
	if r.PairCPUMicros = p.ServerCPUPerMillion; r.PairCPUMicros > 0 {
		for _, m := range []*report.MemberCPU{&r.ActiveMember, &r.HibernatingMember, &r.OfflineMember, &r.Subscriber} {
			m.Pairs = m.Micros / r.PairCPUMicros
		}
	}
	return err
}

// addGroups adds a cohort's users to a setup as groups or channels, with one flow each. createGroups fills in the ids.
func addGroups(s *load.Setup, users []target.User, c Cohort) {
	size := c.Members
	for members := range slices.Chunk(users, size) {
		s.Flows = append(s.Flows, load.Flow{User: len(s.Users), To: len(s.Users) + size, Members: size - 1, Channel: c.Pattern == InChannels})
		s.Users = append(appendUsers(s.Users, members), load.User{})
	}
}

// createGroups has the sender of each group flow create its group.
func (e *Env) createGroups(ctx context.Context, s *load.Setup) error {
	for i, f := range s.Flows {
		if f.Members == 0 {
			continue
		}
		var names, tokens []string
		for _, u := range s.Users[f.User+1 : f.To] {
			names, tokens = append(names, u.Name), append(tokens, u.Devices[0].Token)
		}
		create, members := e.Node.CreateGroup, names
		if f.Channel {
			create, members = e.Node.CreateChannel, tokens
		}
		g, err := create(ctx, s.Users[f.User].Devices[0].Token, members)
		if err != nil {
			return err
		}
		s.Users[f.To].Name, s.Flows[i].Created = g.ID, g.Order
	}
	return nil
}
