package scenario

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/ledger"
	"github.com/rookery-im/rookery/bench/load/people"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// The cohorts of Phones. The second is a part of the first.
const (
	allPhones = iota
	offlinePhones
)

const (
	// readAfter is shortened as hibernation is: a user who reads is still active.
	readAfter = 250 * time.Millisecond
	// historyAtOnce is how many deliveries of earlier messages are started together.
	historyAtOnce = 3000
)

// phoneWorld is the users of Phones, all in one worker, and their push service.
type phoneWorld struct {
	*World
	kinds     []chatKind
	mix       mix
	withChats int // users; further accounts only visit
	visits    func(rate float64) float64

	hasPushTargets bool
	pushService    http.Server
	serving        sync.WaitGroup
	pushes         atomic.Uint64
}

type chatKind struct {
	size  int // the group size, or directSize
	flows load.Span
	reach float64 // recipients who get a message during a phase: the connected ones, or all if there are visits
}

// build leaves all users connected, with their groups, earlier messages and push targets.
func (w *phoneWorld) build(ctx context.Context, p *Phones, r *report.Result) error {
	e, began := w.env, time.Now()
	all, err := w.populate(p)
	if err != nil {
		return err
	}
	prefix, run, err := newRun()
	if err != nil {
		return err
	}
	accounts := max(all.All, p.accounts)
	if p.hasVisits() {
		r.Sessions, r.Accounts = all.Connected, accounts
	}
	e.Printf("creating %d users", accounts)
	made, err := e.Node.MakeUsers(ctx, prefix, accounts, 1, func(int) {})
	if err != nil {
		return err
	}
	s := w.setup(p, all, made)
	if err := target.Concurrently(ctx, len(s.Flows), func(i int) error { return w.createGroup(ctx, s, &s.Flows[i]) }); err != nil {
		return err
	}
	e.Printf("%d users and %d groups created in %.1f s", accounts, len(s.Users)-accounts, time.Since(began).Seconds())
	if err := w.connectAll(ctx, run, s); err != nil {
		return err
	}
	if err := w.sendHistory(ctx, p.History); err != nil {
		return err
	}
	if !e.Node.Here {
		r.Note("offline users have no push target: the node cannot reach this machine's loopback")
	} else if err := w.setPushTargets(ctx, made[:all.All], all.Connected); err == nil {
		w.hasPushTargets = true
	} else if strings.Contains(err.Error(), "push-allow-networks") {
		r.Note("offline users have no push target: the server's push-allow-networks does not include 127.0.0.1")
	} else {
		return err
	}
	e.Printf("set up in %.1f s", time.Since(began).Seconds())
	return nil
}

func (w *phoneWorld) populate(p *Phones) (people.Population, error) {
	all := people.New(p.Users, p.Offline, w.env.Seed)
	w.withChats, w.visits, w.mix = all.All, p.visits, p.Mix
	visits := p.visits(p.share(slices.Max(p.Ramp)))
	visitors := 0 // at once, beyond the users with chats
	if p.accounts > all.All {
		visitors = int(2 * visits * load.Stay.Seconds())
	}
	if err := w.env.checkOneWorker(all.All+visitors, "lower --users, or distribute the run with --part"); err != nil {
		return all, err
	}
	// Count the connections that close within a minute: one for each offline user, who disconnects before a phase, and
	// one for each visit.
	closed := all.All - all.Connected + int(visits*min(time.Minute, times(p.steps(), p.Warm+p.During)).Seconds())
	return all, w.env.checkRoom(all.All+visitors, closed)
}

// setup gives the users their chats. The groups have no ids yet.
func (w *phoneWorld) setup(p *Phones, all people.Population, made []target.User) *load.Setup {
	_, idle := p.population()
	s := &load.Setup{
		Users: appendUsers(nil, made), ReadAfter: readAfter, Unread: uint64(p.History), IdleAfter: idle,
		Offline: load.Span{From: all.Connected, To: len(made)},
	}
	w.addChats(s, all, p.groupSizes(), p.hasVisits())
	w.devs, w.spans, w.flows = all.All, [][]load.Span{{{To: all.All}, {From: all.Connected, To: all.All}}}, [][]load.Span{{{To: len(s.Flows)}}}
	return s
}

func (w *phoneWorld) connectAll(ctx context.Context, run ledger.Run, s *load.Setup) error {
	if err := w.startWorkers(ctx, run, []load.Setup{*s}); err != nil {
		return err
	}
	_, err := w.Connect(ctx, allPhones, Everybody)
	return err
}

// addChats adds direct chats and every chat type of --mix, regardless of which type is measured, so that the server
// always stores the same rows for each user.
func (w *phoneWorld) addChats(s *load.Setup, all people.Population, sizes []int, visits bool) {
	for _, size := range sizes {
		k := chatKind{size: size}
		var chats []people.Chat
		if k.size == directSize {
			chats = all.Direct()
		} else {
			chats = all.Groups(k.size)
		}
		k.flows, k.reach = load.Span{From: len(s.Flows), To: len(s.Flows) + len(chats)}, all.Reach(chats)
		if visits {
			k.reach = float64(max(1, k.size-1))
		}
		w.kinds = append(w.kinds, k)
		for _, c := range chats {
			f := load.Flow{User: c.From, To: c.To[0]}
			if k.size > 0 {
				f.To, f.Members, f.Listed = len(s.Users), len(c.To), c.To
				s.Users = append(s.Users, load.User{})
			}
			s.Flows = append(s.Flows, f)
		}
	}
}

// createGroup creates a flow's group, if it has one.
func (w *phoneWorld) createGroup(ctx context.Context, s *load.Setup, f *load.Flow) error {
	if f.Members == 0 {
		return nil
	}
	var names []string
	for _, u := range f.Listed {
		names = append(names, s.Users[u].Name)
	}
	g, err := w.env.Node.CreateGroup(ctx, s.Users[f.User].Devices[0].Token, names)
	s.Users[f.To].Name, f.Created = g.ID, g.Order
	return err
}

// sendHistory sends n messages in each chat. Neighbouring chats go together, which wakes each user
// about once.
func (w *phoneWorld) sendHistory(ctx context.Context, n int) error {
	if n == 0 {
		return nil
	}
	w.env.Printf("sending setup messages")
	for _, k := range w.kinds {
		step := max(1, historyAtOnce/n/max(1, k.size))
		for from := k.flows.From; from < k.flows.To; from += step {
			to := min(from+step, k.flows.To)
			if _, err := w.fleet.All(ctx, load.Order{Drive: &load.Drive{Window: n, Limit: n, From: from, To: to}}); err != nil {
				return err
			}
			st, err := w.wait(ctx, "setup messages", phonesSettle, func(s load.Status) bool {
				return s.Tally.Refused > 0 || s.Tally.Sent >= uint64(to*n) && s.Tally.Accepted >= uint64(from*n) && s.Open <= 4*historyAtOnce
			})
			if err != nil {
				return err
			}
			if st.Tally.Refused > 0 {
				return fmt.Errorf("setup messages: %s", st.Problems[len(st.Problems)-1])
			}
		}
	}
	return errors.Join(w.halt(ctx), w.settle(ctx, "setup messages", 0, phonesSettle))
}

// setPushTargets starts a push service that accepts everything, and makes it the target of the
// users from one on. A phone that it notifies is the next to visit.
func (w *phoneWorld) setPushTargets(ctx context.Context, users []target.User, from int) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	w.pushService.Handler = http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		w.pushes.Add(1)
		if user, err := strconv.Atoi(strings.TrimPrefix(request.URL.Path, "/")); err == nil && w.visits(1) > 0 {
			_, _ = w.fleet[0].Do(request.Context(), load.Order{Pushed: &user}) // it fails only when the run has ended
		}
		response.WriteHeader(http.StatusCreated)
	})
	w.serving.Go(func() { _ = w.pushService.Serve(l) }) // until close
	return target.Concurrently(ctx, len(users)-from, func(i int) error {
		return w.env.Node.SetPushTarget(ctx, users[from+i].Devices[0].Token, fmt.Sprintf("http://%s/%d", l.Addr(), from+i))
	})
}

// traffic returns the open loop that makes so many deliveries a second, with its visits.
func (w *phoneWorld) traffic(chats string, deliveries float64) (d load.Drive) {
	d.Visits = w.visits(deliveries)
	if chats == awayChats {
		d.Rate, d.ToOffline = deliveries, true
		return d
	}
	for _, k := range w.kinds {
		if rate := deliveries * w.mix.of(chats).share(k.size) / k.reach; rate > 0 {
			d.Rate += rate
			d.Parts = append(d.Parts, load.Part{Span: k.flows, Rate: rate})
		}
	}
	return d
}

func (w *phoneWorld) close() error {
	defer w.serving.Wait()
	return errors.Join(w.Close(), w.pushService.Close())
}
