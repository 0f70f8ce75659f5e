package client_test

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
	"github.com/rookery-im/rookery/internal/testing/tally"
)

// TestPeople looks for the ordinary situations in which encryption loses or leaks a message. Four
// people and a bot talk through a real node, while a seeded schedule changes their devices, keys,
// groups and connections. people_judge_test.go has the promises that must hold, and
// people_counts_test.go says how often each check must run.
//
// TEST_SEED repeats a schedule, though not its timing. ROOKERY_PEOPLE_SEEDS says how
// many run from there on. ROOKERY_PEOPLE_TRACE=1 adds every frame and event to a failure's story.
// Every fourth seed runs under the operator's rules, and with ROOKERY_PEOPLE_RULES=1 all do.
// ROOKERY_PEOPLE_STEPS sets the length of a schedule, ROOKERY_PEOPLE_AT_ONCE how many seeds run at
// once, and ROOKERY_PEOPLE_PATIENCE how many seconds the test waits for a condition.
func TestPeople(t *testing.T) {
	t.Parallel()
	count := uint64(8)
	switch {
	case os.Getenv("ROOKERY_TORTURE") == "1":
		count = 200
	case underRaceDetector():
		count = 1
	}
	count = numberFrom(t, "ROOKERY_PEOPLE_SEEDS", count)

	// A run spends most of its time waiting for the SDK's timers, so more run at once than there are cores.
	slots := make(chan struct{}, numberFrom(t, "ROOKERY_PEOPLE_AT_ONCE", 4))
	var runs sync.WaitGroup
	var mu sync.Mutex
	counts, passed := tally.Counts{}, 0
	steps := int(numberFrom(t, "ROOKERY_PEOPLE_STEPS", usualSteps))
	for _, seed := range seedtest.Seeds(t, count, 1799486029, 1799486149) {
		slots <- struct{}{}
		runs.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Logf("TEST_SEED=%d ROOKERY_PEOPLE_SEEDS=1", seed)
				s := newSimulation(t, seed)
				if seed%4 == 0 || os.Getenv("ROOKERY_PEOPLE_RULES") == "1" {
					s.imposeRules()
				}
				s.run(steps)
				s.finish()

				mu.Lock()
				defer mu.Unlock()
				s.locked(func() { counts.Add(s.counts) })
				passed++
			})
		})
	}
	runs.Wait()

	floors := peopleFloors
	if steps < usualSteps {
		floors = nil
	}
	counts.Require(t, passed, floors...)
}

const usualSteps = 60

func numberFrom(t *testing.T, variable string, fallback uint64) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(variable), fmt.Sprint(fallback)), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

func underRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

var tracing = os.Getenv("ROOKERY_PEOPLE_TRACE") == "1"

// moment is the time since the simulation began. Zero means never.
type moment = time.Duration

// simulation is one run. The schedule has the test's goroutine.
type simulation struct {
	t        *testing.T
	seed     uint64
	node     *node
	began    time.Time
	patience time.Duration // for one condition; the SDK's longest timer takes 30 s
	users    []*simUser    // without the bot
	bot      *simUser
	groups   []*simGroup
	ruled    bool // see imposeRules

	// Owned by the schedule.
	rng   *rand.Rand
	focus *simUser // whom the last change concerned

	// mu guards what the taps and the devices' handlers record, here and in the types below.
	mu           sync.Mutex
	story        []string
	faults       []string // broken promises that no waiting can mend
	counts       tally.Counts
	devices      []*simDevice
	messages     []*simMessage
	byID         map[string]*simMessage
	used         map[messageKey]ciphertext
	changes      map[string]map[uint64]memberChange // by group and order
	sawPlaintext bool                               // for the bot
}

type simUser struct {
	name string
	cfg  client.Config

	// Owned by the schedule.
	blockedUntil   map[*simUser]moment // the largest one while the block lasts
	loggedOutUntil moment              // the largest one while the user has no linked device
	recoveryMade   moment
	recoveryKey    string

	key          string // the account key that the server was given last
	keySince     moment
	resetInPlace bool // a device that had an earlier key has made that one
}

func (u *simUser) blocks(other *simUser) bool { return u.blockedUntil[other] == math.MaxInt64 }

type simGroup struct {
	id, name string
	owner    *simUser // who never leaves

	// Owned by the schedule.
	members map[*simUser]bool
	invite  string
	joins   map[*simUser][]moment // when each addition began
}

type memberChange struct{ added, removed []string }

type simMessage struct {
	id, text string
	payload  string
	change   string      // what it changes: see simChanges
	target   *simMessage // of a change, unless that is a timer
	deleted  bool        // its deletion has been written
	from     *simDevice
	user     *simUser  // the recipient, or
	group    *simGroup // the group
	queued   moment
	withheld chan struct{} // if set, its device gets "sent" once this is closed

	written  moment // when its last attempt left the device
	order    uint64 // 0 until the server has accepted it
	accepted moment
	key      messageKey        // of the group message that was delivered
	resent   map[*simUser]bool // with SendAgain
	toAll    bool              // every device must read it
	copies   map[*simDevice]*simCopy
}

func (m *simMessage) conversation() client.Conversation {
	if m.group != nil {
		return client.InGroup(m.group.id)
	}
	return client.With(m.user.name)
}

func (m *simMessage) String() string {
	name, _, _ := strings.Cut(m.text, " ")
	if m.change != "" {
		name += " (" + m.change + ")"
	}
	if m.group != nil {
		return fmt.Sprintf("%s from %s in %s", name, m.from, m.group.name)
	}
	return fmt.Sprintf("%s from %s to %s", name, m.from, m.user.name)
}

// newSimulation gives everyone a device, and starts two encrypted groups. One of them has the bot.
func newSimulation(t *testing.T, seed uint64) *simulation {
	s := &simulation{
		t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 0)), patience: time.Duration(numberFrom(t, "ROOKERY_PEOPLE_PATIENCE", 120)) * time.Second,
		node: newNode(t, "--rate-login", "1000/1000", "--rate-requests", "1000/10000"), began: time.Now(), counts: tally.Counts{},
		byID: map[string]*simMessage{}, used: map[messageKey]ciphertext{}, changes: map[string]map[uint64]memberChange{},
	}
	t.Cleanup(s.end)
	for _, name := range []string{"anna", "ben", "cleo", "dan"} {
		s.users = append(s.users, &simUser{name: name, cfg: s.node.person(name), blockedUntil: map[*simUser]moment{}})
	}
	s.bot = &simUser{name: "bot", cfg: s.node.person("bot")}
	for _, u := range append(slices.Clone(s.users), s.bot) {
		s.link(u)
	}
	s.found("club", s.users[0], s.users[1], s.users[2])
	s.add(s.devicesOf(s.users[1])[0], s.found("shop", s.users[1], s.users[3]), s.bot)

	// The bot gets plaintext, which shows that the taps can see some. Ben must have the club's first sender key.
	s.say(s.devicesOf(s.users[0])[0], s.bot, nil)
	s.await(func() []string {
		return unless(s.sawPlaintext && len(s.used) > 0 && len(s.devices[1].holds) > 0, "the simulation sees no plaintext, no message key or no stored sender key")
	})
	return s
}

// imposeRules turns on a hook, the limits, privacy.groups and every rule but encrypt. Only Anna and Ben have a chat,
// so the keys and repairs of all others travel between strangers.
func (s *simulation) imposeRules() {
	s.say(s.devices[0], s.users[1], nil)
	s.say(s.devices[1], s.users[0], nil)
	s.must("add a contact", func(ctx context.Context) error { return s.devices[0].AddContact(ctx, s.users[1].name) })
	for i, who := range []client.Privacy{client.Contacts, client.Nobody, client.Contacts, client.Nobody} {
		s.must("set privacy.groups", func(ctx context.Context) error {
			_, err := s.devices[i].UpdateProfile(ctx, client.ProfileChange{WhoMayAdd: &who})
			return err
		})
	}
	s.ruled = true
	hook, allow := &moderator{}, `{"allow":true}`
	hook.fixed.Store(&allow)
	s.node.args = append(s.node.args, hook.serve(s.t)...)
	s.node.args = append(s.node.args, "--users-cannot", "start-chats,create-groups,edit-profile,look-up", "--strangers-per-day", "1", "--strangers-per-day-new", "1")
	s.restartNode()

	// Few schedules would try both answers of privacy.groups.
	anna, ben, club, shop := s.devices[0], s.devices[1], s.groups[0], s.groups[1]
	s.add(ben, shop, anna.user)
	s.remove(anna, club, ben.user)
	s.addInVain(anna, club, ben.user)
	s.join(ben, club)
}

// mayAdd is true under the rules only for Ben, whom Anna has as a contact.
func (s *simulation) mayAdd(by, u *simUser) bool {
	return !s.ruled || by == s.users[1] && u == s.users[0]
}

func (s *simulation) mayWrite(from, to *simUser) bool {
	return !s.ruled || slices.Contains(s.users[:2], from) && slices.Contains(s.users[:2], to)
}

// run takes the steps of the schedule. Each has a generator of its own, so that a step whose course
// depends on timing does not change the choices of all later ones.
func (s *simulation) run(steps int) {
	var deck []func(*simulation) bool
	for _, a := range simActions {
		deck = append(deck, slices.Repeat([]func(*simulation) bool{a.do}, a.weight)...)
	}
	for step := range steps {
		s.rng = rand.New(rand.NewPCG(s.seed, uint64(step)+1))
		for !pick(s, deck)(s) {
		}
		s.await(func() []string { return nil })
	}
}

// finish removes one kind of obstacle after another. It judges after each, because a later remedy
// could hide that an earlier state broke a promise.
func (s *simulation) finish() {
	s.tell("-- every device comes online")
	for _, d := range s.devicesOf(s.users...) {
		d.connect()
	}
	s.judge()

	s.tell("-- every user gets a device, and every device is approved")
	for _, u := range s.users {
		s.approveAll(u)
	}
	s.judge()

	s.tell("-- senders send again what a reset left unreadable")
	s.sendAgain()
	s.judge()

	s.tell("-- blocks end, lost devices are unlinked, and everyone has a last word")
	for _, u := range s.users {
		s.tidyUp(u)
	}
	for _, d := range s.devicesOf(s.users...) {
		s.lastWords(d)
	}
	s.judge()
}

// end stops the devices, and tells the story of a run that failed.
func (s *simulation) end() {
	for _, d := range s.devices {
		d.close()
	}
	if s.t.Failed() {
		s.t.Logf("the story of TEST_SEED=%d:\n%s", s.seed, strings.Join(s.story, "\n"))
	}
}

func (s *simulation) now() moment { return time.Since(s.began) }

func (s *simulation) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// tell adds a line to the story.
func (s *simulation) tell(format string, args ...any) { s.locked(func() { s.note(format, args...) }) }

// note, trace and fault need mu.
func (s *simulation) note(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf("%7.3f ", s.now().Seconds())+fmt.Sprintf(format, args...))
}

func (s *simulation) trace(format string, args ...any) {
	if tracing {
		s.note("        "+format, args...)
	}
}

func (s *simulation) fault(format string, args ...any) {
	s.faults = append(s.faults, fmt.Sprintf(format, args...))
	s.note("FAULT: "+format, args...)
}

// await waits until missing, which runs under mu, lists nothing. A fault ends the run at once.
func (s *simulation) await(missing func() []string) {
	s.t.Helper()
	s.poll(func() (list []string) {
		s.locked(func() { list = missing() })
		return list
	})
}

func (s *simulation) poll(missing func() []string) {
	s.t.Helper()
	for deadline, wait := time.Now().Add(s.patience), time.Millisecond; ; wait = min(2*wait, 100*time.Millisecond) {
		list := missing()
		var faults []string
		s.locked(func() { faults = slices.Clone(s.faults) })
		switch {
		case len(faults) > 0:
			s.t.Fatal(strings.Join(faults, "\n"))
		case len(list) == 0:
			return
		case time.Now().After(deadline):
			s.t.Fatalf("after %v:\n%s", s.patience, strings.Join(list[:min(len(list), 12)], "\n"))
		}
		pause(s.t.Context(), wait)
	}
}

// must repeats a call until it succeeds. A restart of the node, or its load, can fail any one attempt.
func (s *simulation) must(what string, call func(context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience+time.Second)
	defer cancel()
	s.poll(func() []string {
		err := call(ctx)
		return unless(err == nil, "%s: %v", what, err)
	})
}

func unless(ok bool, format string, args ...any) []string {
	if ok {
		return nil
	}
	return []string{fmt.Sprintf(format, args...)}
}

// pick returns a random element, or the zero value if there is none.
func pick[T any](s *simulation, list []T) (element T) {
	if len(list) > 0 {
		element = list[s.rng.IntN(len(list))]
	}
	return element
}

func those[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(e T) bool { return !keep(e) })
}

func (s *simulation) oneIn(n int) bool { return s.rng.IntN(n) == 0 }

// devicesOf returns the users' surviving devices.
func (s *simulation) devicesOf(users ...*simUser) []*simDevice {
	return those(s.devices, func(d *simDevice) bool { return !d.gone && slices.Contains(users, d.user) })
}
