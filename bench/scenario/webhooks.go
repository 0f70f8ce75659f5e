package scenario

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"flag"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// Webhooks measures what an event for every message costs, with a receiver that works and with
// one that is dead. A phase without webhooks comes first, to compare with. Resident memory includes the
// store's write buffers and mapped files, which fill as the backlog goes to disk.
type Webhooks struct {
	Users        int
	Rate         float64
	Warm, During time.Duration
}

// Name of the scenario.
func (*Webhooks) Name() string { return "webhooks" }

// Doc of the scenario.
func (*Webhooks) Doc() string {
	return "messages without webhooks, with one for each to a local receiver, and with that receiver dead"
}

// Flags of the scenario.
func (h *Webhooks) Flags(fs *flag.FlagSet) {
	fs.IntVar(&h.Users, "users", 2000, "number of users, who send in pairs")
	fs.Float64Var(&h.Rate, "rate", 3500, "messages a second, in every phase")
	fs.DurationVar(&h.Warm, "warm", 3*time.Second, "warm-up before each phase, not counted")
	fs.DurationVar(&h.During, "during", 25*time.Second, "duration of each phase")
}

// Validate reports every invalid parameter.
func (h *Webhooks) Validate() error {
	var f faults
	f.even("users", h.Users)
	f.rate(h.Rate)
	f.durations(h.During, h.Warm)
	return f.err()
}

// Run measures once.
func (h *Webhooks) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	if !env.Node.Own() || len(env.Node.Others) > 0 {
		return nil, errors.New("the scenario restarts one node with other flags: use --self, without --nodes")
	}
	r := env.newResult(h.Name())
	receiver, err := startReceiver("--webhook-url", "", "--webhook-events=message.accepted")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, receiver.stop(), os.RemoveAll(receiver.dir)) }()
	w, err := env.Build(ctx, Sockets, Cohort{Users: h.Users, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	var before int64
	measure := func(name string) (report.Phase, error) {
		p, err := w.Measure(ctx, PhaseSpec{
			Name: name, Drive: load.Drive{Rate: h.Rate}, Warm: h.Warm, During: h.During,
			Begin: func(context.Context) error { before = receiver.events.Load(); return nil },
		})
		r.Phases = append(r.Phases, p)
		return p, err
	}
	off, err := measure("webhooks off")
	if err != nil {
		return nil, err
	}
	env.Node.AddFlags(receiver.flags...)
	if _, err := w.crash(ctx); err != nil {
		return nil, err
	}
	if _, err := w.wait(ctx, "back", 2*time.Minute, func(s load.Status) bool { return s.Live == s.Wanted }); err != nil {
		return nil, err
	}
	up, err := measure("receiver up")
	if err != nil {
		return nil, err
	}
	r.EventsPerSecond = float64(receiver.events.Load()-before) / (up.Seconds + up.SettleSeconds)
	if err := receiver.stop(); err != nil {
		return nil, err
	}
	dead, err := measure("receiver dead")
	if err != nil {
		return nil, err
	}
	heap, err := env.liveHeap(ctx)
	if err != nil {
		return nil, err
	}
	later, err := measure("receiver still dead")
	if err != nil {
		return nil, err
	}
	laterHeap, err := env.liveHeap(ctx)
	if err != nil {
		return nil, err
	}
	r.DeadHeapRatio = laterHeap / heap
	if off.ServerCPUPerMillion > 0 {
		r.WebhookCPURatio = up.ServerCPUPerMillion / off.ServerCPUPerMillion
		r.DeadCPURatio = (dead.ServerCPUPerMillion + later.ServerCPUPerMillion) / 2 / off.ServerCPUPerMillion
	}
	r.DeadMemoryRatio = float64(later.ResidentBytes) / float64(dead.ResidentBytes)
	r.Rate, r.ServerCPUPerMillion, r.SentMs = off.Rate, off.ServerCPUPerMillion, later.SentMs
	return r, w.Finish(ctx, r)
}

// liveHeap returns the bytes on the node's heap after a collection.
func (e *Env) liveHeap(ctx context.Context) (float64, error) {
	if _, err := e.Node.Collect(ctx); err != nil {
		return 0, err
	}
	m, err := e.Node.Metrics(ctx)
	return m["go_memstats_heap_alloc_bytes"], err
}

// receiver counts the events that it is sent.
type receiver struct {
	dir     string   // of the secret
	flags   []string // that point a node here
	events  atomic.Int64
	server  http.Server
	serving sync.WaitGroup
}

// StartHook starts a before-send hook that allows everything, and returns the flags that point a node to it.
func StartHook() (flags []string, stop func() error, err error) {
	r, err := startReceiver("--before-send-url", `{"allow":true}`)
	if err != nil {
		return nil, nil, err
	}
	return r.flags, func() error { return errors.Join(r.stop(), os.RemoveAll(r.dir)) }, nil
}

func startReceiver(urlFlag, answer string, flags ...string) (*receiver, error) {
	dir, err := os.MkdirTemp("", "rookery-webhooks-")
	if err != nil {
		return nil, err
	}
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+base64.StdEncoding.EncodeToString([]byte(rand.Text()))), 0o600); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	r := &receiver{dir: dir, flags: append(flags, urlFlag+"=http://"+l.Addr().String(), "--webhook-secret-file="+secret)}
	r.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if _, err := io.Copy(io.Discard, request.Body); err == nil {
			r.events.Add(1)
			_, _ = io.WriteString(w, answer) // the node counts a failure
		}
	})
	r.serving.Go(func() { _ = r.server.Serve(l) }) // it returns when stop closes the server
	return r, nil
}

func (r *receiver) stop() error {
	defer r.serving.Wait()
	return r.server.Close()
}
