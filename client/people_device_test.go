package client_test

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client"
)

// simDevice is one installation, across its restarts, with what its screen shows.
type simDevice struct {
	s    *simulation
	user *simUser
	tap  *tap

	// Owned by the schedule.
	*client.Client      // nil while the program does not run
	stop                func()
	store               *client.MemoryStore
	backup              *simBackup
	offline             bool
	approved            bool   // as far as the schedule knows
	gone                bool   // lost or unlinked
	unlinking, unlinked moment // when the call began and returned
	rested              moment // it has sent whatever it had to say about the messages shown before
	undone              []span // what restores have made it forget

	// Guarded by simulation.mu.
	number      uint32
	certified   moment            // when the server got its certificate
	key         string            // the account key that signed its last certificate
	drained     bool              // on its current connection
	seq, acked  uint64            // the highest on the wire; seq leaves out ownReceipt
	ownReceipt  uint64            // the seq of the last read of another own device, on its current connection
	ownReadUpTo map[string]uint64 // by peer or group, the order that the last such read has named
	holds       map[string]moment // the sender keys that it has stored, by session
	pins        map[pinOf]moment  // when it stored another user's account key
	delivered   map[client.Conversation]uint64
	undelivered map[client.Conversation][]client.OrderRange
	unreadable  map[readerOf]moment // when it was told so
	reports     map[readerOf]moment // when it last stored such a report

	keyRequests int    // its lookups and claims
	lookedUp    func() // if set, it runs before the device gets the answer to a lookup

	showsNothing bool // it takes events, as if they still waited in its store
}

type span struct{ from, to moment }

type pinOf struct{ user, key string }

type readerOf struct{ id, user string }

type simBackup struct {
	at       moment
	acked    uint64
	records  []client.Record
	key      string // its user's account key
	approved bool

	// The conversation that went on after the copy.
	user  *simUser
	group *simGroup
}

// simCopy is what became of a message on one device.
type simCopy struct {
	seq                        uint64
	arrived, placeholder, read moment
	shown                      bool // readable, since the device was last restored
	forgotten                  bool // by a restore
	missed                     bool // a change that the device had not shown when it came to rest
	excused                    bool // the device acked it, and was lost or restored before it had come to rest
}

func (d *simDevice) String() string { return fmt.Sprintf("%s/%d", d.user.name, d.number) }

func (s *simulation) newDevice(u *simUser) *simDevice {
	d := &simDevice{
		s: s, user: u, store: client.NewMemoryStore(), holds: map[string]moment{}, pins: map[pinOf]moment{}, unreadable: map[readerOf]moment{},
		delivered: map[client.Conversation]uint64{}, undelivered: map[client.Conversation][]client.OrderRange{}, reports: map[readerOf]moment{},
	}
	d.tap = &tap{d: d, transport: &http.Transport{}}
	s.locked(func() { s.devices = append(s.devices, d) })
	return d
}

// open starts the program, unless it runs.
func (d *simDevice) open() {
	if d.Client != nil {
		return
	}
	cfg := d.user.cfg
	cfg.Store, cfg.HTTPClient = watchedStore{d.store, d}, &http.Client{Transport: d.tap}
	cfg.Encrypt = d.user != d.s.bot
	cfg.AckDelay, cfg.Backoff, cfg.MaxBackoff = 2*time.Millisecond, 20*time.Millisecond, 500*time.Millisecond
	if d.number != 0 {
		cfg.Password = "" // the device may be offline
	}
	d.stop = func() {} // a fault of another device can end the run before this one receives
	d.s.must("open", func(ctx context.Context) (err error) {
		d.Client, err = client.Open(ctx, cfg)
		return err
	})
	c, done := d.Client, make(chan struct{})
	d.s.locked(func() { d.number = c.Status().Self.Device })
	ctx, cancel := context.WithCancel(context.Background())
	d.stop = func() { cancel(); <-done }
	go func() {
		defer close(done)
		err := c.Receive(ctx, func(ctx context.Context, e client.Event) error {
			d.s.locked(func() { d.show(e) })
			if m, ok := e.(*client.Message); ok && m.From.User != d.user.name {
				_ = c.Read(ctx, m.Conversation, m.Order) // it fails only when the client ends
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) && !errors.Is(err, client.ErrUnlinked) {
			d.s.locked(func() { d.s.fault("%s has stopped: %v", d, err) })
		}
	}()
}

// close ends the program, without waiting for anything that it has yet to send.
func (d *simDevice) close() {
	if d.Client == nil {
		return
	}
	d.stop()
	if err := d.Close(); err != nil {
		d.s.t.Errorf("close %s: %v", d, err)
	}
	d.Client = nil
	d.tap.transport.CloseIdleConnections()
}

func (d *simDevice) online() bool { return d.Client != nil && !d.offline }

func (d *simDevice) disconnect() {
	d.offline = true
	d.tap.cut(true)
}

// connect starts the program and its network. It does not wait for a connection.
func (d *simDevice) connect() {
	if d.online() {
		return
	}
	d.s.tell("%s comes online", d)
	d.offline = false
	d.tap.cut(false)
	d.open()
	d.Wake()
}

func (d *simDevice) encryption() (status client.EncryptionStatus) {
	d.s.t.Helper()
	d.connect()
	d.s.must("the status of "+d.String(), func(ctx context.Context) (err error) {
		status, err = d.EncryptionStatus(ctx)
		return err
	})
	d.approved = status.Approved
	return status
}

// rest waits until the device has taken its mailbox, and has sent what the encryption had to send.
func (d *simDevice) rest() {
	d.s.t.Helper()
	d.connect()
	d.s.await(func() []string {
		due := max(d.seq, d.ownReceipt)
		return unless(d.drained && d.acked >= due, "%s has acked %d of %d", d, d.acked, due)
	})
	began := d.s.now()
	d.s.must("flush the keys of "+d.String(), d.FlushKeys)
	d.rested = began
}

// forget ends the program, and notes that the device loses the mailbox entries after a seq.
func (d *simDevice) forget(after uint64) {
	d.close()
	d.s.locked(func() {
		for _, m := range d.s.messages {
			c := m.copies[d]
			if c == nil {
				continue
			}
			last := max(c.placeholder, c.read)
			c.excused = c.excused || c.seq <= d.acked && (last == 0 || last > d.rested)
			c.forgotten, c.shown = c.forgotten || c.seq > after, false
		}
	})
}

// show records an event. It needs mu.
func (d *simDevice) show(event client.Event) {
	if d.showsNothing {
		return
	}
	switch e := event.(type) {
	case *client.Message:
		d.s.trace("%s shows %s %s", d, d.s.name(e.ID), e.Protection)
		d.showMessage(e)
	case *client.Receipt:
		if e.By != d.user.name { // a message counts as read only if it was also delivered
			d.delivered[e.Conversation] = max(d.delivered[e.Conversation], e.DeliveredUpTo)
			d.undelivered[e.Conversation] = append(d.undelivered[e.Conversation], e.Undelivered...)
		}
	case *client.Readability:
		d.s.trace("%s is told: %s readable for %v: %v", d, d.s.name(e.ID), e.Users, e.Readable)
		for _, user := range e.Users {
			if d.unreadable[readerOf{e.ID, user}] = d.s.now(); e.Readable {
				delete(d.unreadable, readerOf{e.ID, user})
			}
		}
	case *client.Settled:
		if e.Err != nil {
			d.s.note("%s is refused: %v", d.s.name(e.ID), e.Err)
		}
	case *client.TrustChanged:
		d.s.trace("%s is told: %s %s", d, e.Change, e.Device)
	}
}

func (d *simDevice) showMessage(e *client.Message) {
	s, m := d.s, d.s.byID[e.ID]
	switch {
	case d.user == s.bot || m == nil && s.isFormersDeletion(e):
		return
	case m == nil:
		s.fault("%s shows a message that nobody wrote: %s from %s, %q", d, e.ID, e.From, e.Payload)
		return
	}
	switch c := m.copyOn(d); {
	case e.Protection == client.Unreadable:
		c.placeholder = s.now()
	case string(e.Payload) != m.payload && !m.isEmptied(e.Payload) || e.From.String() != m.from.String():
		s.fault("promise 1: %s shows %s as %q from %s", d, m, e.Payload, e.From)
	case c.shown:
		s.fault("promise 1: %s shows %s twice", d, m)
	default:
		s.counts.Ran(checkShownOnce)
		c.read, c.shown = s.now(), true
	}
}

func (m *simMessage) copyOn(d *simDevice) *simCopy {
	if m.copies[d] == nil {
		m.copies[d] = &simCopy{}
	}
	return m.copies[d]
}

// warned reports whether the device has been told that a user did not get, or cannot read, its user's message.
func (d *simDevice) warned(m *simMessage, u *simUser) bool {
	return d.unreadable[readerOf{m.id, u.name}] != 0 || slices.ContainsFunc(d.undelivered[m.conversation()], func(r client.OrderRange) bool {
		return r.First <= m.order && m.order <= r.Last
	})
}

// forgot reports whether a restore has undone any of the time between two moments.
func (d *simDevice) forgot(from, to moment) bool {
	return slices.ContainsFunc(d.undone, func(lost span) bool { return lost.from < to && from < lost.to })
}

// watchedStore notes the sender keys, account keys and reports that a device stores, which the wire does not show.
type watchedStore struct {
	*client.MemoryStore
	d *simDevice
}

func (w watchedStore) Apply(ctx context.Context, records []client.Record) error {
	d := w.d
	d.s.locked(func() {
		for _, r := range records {
			session, err := hex.DecodeString(path.Base(r.Key))
			if strings.HasPrefix(r.Key, "e2ee/key/") && err == nil && d.holds[string(session)] == 0 {
				d.holds[string(session)] = d.s.now()
			}
			var peer struct{ Key []byte }
			if user, ok := strings.CutPrefix(r.Key, "e2ee/peer/"); ok && json.Unmarshal(r.Value, &peer) == nil {
				pin := pinOf{user, string(peer.Key)}
				d.pins[pin] = cmp.Or(d.pins[pin], d.s.now())
			}
			if name, ok := strings.CutPrefix(r.Key, "e2ee/report/"); ok {
				id, user, _ := strings.Cut(name, "/")
				d.reports[readerOf{uuid.MustParse(id).String(), user}] = d.s.now()
			}
			var sent struct {
				Queued  bool
				Number  uint64
				Resends string
				Payload []byte
			}
			if tracing && strings.HasPrefix(r.Key, "e2ee/sent/") && json.Unmarshal(r.Value, &sent) == nil && sent.Queued && sent.Number == 0 {
				d.s.trace("%s has queued %.8s: %.200s%.8s", d, path.Base(r.Key), sent.Payload, sent.Resends)
			}
		}
	})
	return w.MemoryStore.Apply(ctx, records)
}
