package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Profile selects gossip's timing. It trades how soon a failed node is noticed against
// how often a slow one is suspected.
type Profile string

// The profiles.
const (
	Loopback Profile = "loopback" // one machine: a failure shows after about 3 s
	LAN      Profile = "lan"      // one site: about 5 s
	WAN      Profile = "wan"      // several sites: about 30 s
)

// Lookup returns the IP addresses of a host.
type Lookup func(ctx context.Context, host string) ([]string, error)

// Config configures a Membership.
type Config struct {
	Self Member // Gossip and Peer are the addresses that others should use
	// Bind is the IP address and port to listen on, for UDP and TCP. Port 0 picks a free
	// one.
	Bind string
	// Seeds are gossip addresses of other nodes. They may include this node's own.
	Seeds []string
	// Known are the members' gossip addresses from the last run. They are dialed like lost
	// members.
	Known []string
	// Lookup resolves the seeds; nil for DNS.
	Lookup Lookup
	// Key encrypts and authenticates all gossip: 32 bytes, or none on loopback.
	Key     []byte
	Profile Profile
	// Rejoin is how often absent seeds and lost members are dialed.
	Rejoin time.Duration
	// Changed is called after each change, on a goroutine of this package. It may call
	// Members, and must not block.
	Changed func()
	// MemberAt returns the id of the cluster's member with that gossip address, alive or
	// not, or "". Claimed receives another cluster's claims on this node's address. Both
	// are optional, are called on any goroutine, and must not block.
	MemberAt func(address string) string
	Claimed  func(Claim)
	// Genuine, if set, reports whether a description comes from the node that it names. Members
	// leaves out the others. It is called on any goroutine, and must not block.
	Genuine func(Member) bool

	Logger  *slog.Logger
	Metrics *Metrics

	probeEvery time.Duration // for tests: overrides the profile, to detect failures sooner
}

// DefaultRejoin is the default of Config.Rejoin.
const DefaultRejoin = 10 * time.Second

func (c Config) withDefaults() Config {
	if c.Profile == "" {
		c.Profile = LAN
	}
	if c.Rejoin == 0 {
		c.Rejoin = DefaultRejoin
	}
	if c.Lookup == nil {
		c.Lookup = net.DefaultResolver.LookupHost
	}
	if c.Changed == nil {
		c.Changed = func() {}
	}
	if c.MemberAt == nil {
		c.MemberAt = func(string) string { return "" }
	}
	if c.Claimed == nil {
		c.Claimed = func(Claim) {}
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

// Validate reports every fault in the configuration.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("membership: "+format, args...))
		}
	}
	check(c.Self.Node != "", "no node id")
	check(c.Self.Incarnation > 0, "no incarnation")
	check(slices.Contains([]Profile{Loopback, LAN, WAN}, c.Profile), "profile: %q is none of loopback, lan, wan", c.Profile)
	check(c.Rejoin > 0, "rejoin: %v", c.Rejoin)
	check(len(c.Seeds) <= limits.Seeds, "seeds: %d are more than %d", len(c.Seeds), limits.Seeds)
	host, _, err := splitPort(c.Bind)
	check(err == nil && net.ParseIP(host) != nil, "bind: %q is not an address such as 127.0.0.1:7946", c.Bind)
	for _, a := range append([]string{c.Self.Gossip}, c.Seeds...) {
		if a == "" {
			continue // taken from the listener
		}
		_, _, err := splitPort(a)
		check(err == nil, "address: %q is not an address such as 10.0.0.7:7946", a)
	}
	check(len(c.Key) == 32 || len(c.Key) == 0, "key: %d bytes, must be 32", len(c.Key))
	if ip := net.ParseIP(host); len(c.Key) == 0 && ip != nil {
		check(ip.IsLoopback(), "bind: %s is not a loopback address, so a key is required", c.Bind)
	}
	return errors.Join(errs...)
}

func splitPort(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port64, err := strconv.ParseUint(text, 10, 16)
	return host, int(port64), err
}

// Membership is one node's part in gossip.
type Membership struct {
	cfg    Config
	list   *memberlist.Memberlist
	cancel context.CancelFunc
	wg     sync.WaitGroup
	change chan struct{}
	claims chan outgoingClaim

	mu        sync.Mutex // never held while memberlist is called
	view      *view
	meta      []byte
	dialing   map[string]bool // by address
	dialError error
}

// New starts gossip. The node is alone until it joins another, or another joins it.
func New(cfg Config) (*Membership, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	m := &Membership{
		cfg: cfg, change: make(chan struct{}, 1), claims: make(chan outgoingClaim, 1),
		view: newView(cfg.Self, limits.LostMembers), dialing: map[string]bool{},
	}
	m.view.genuine = cfg.Genuine
	var err error
	if m.meta, err = cfg.Self.encode(); err != nil {
		return nil, err
	}
	conf, err := m.configure()
	if err != nil {
		return nil, err
	}
	if m.list, err = memberlist.Create(conf); err != nil {
		return nil, fmt.Errorf("membership: listen on %s: %w", cfg.Bind, err)
	}
	address := m.list.LocalNode().Address() // outside mu: memberlist may hold its lock while it waits for mu
	m.mu.Lock()
	m.view.self.Gossip = address
	m.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.wg.Go(func() { m.notifyLoop(ctx) })
	m.wg.Go(func() { m.rejoinLoop(ctx) })
	m.wg.Go(func() { m.claimLoop(ctx) })
	return m, nil
}

// lightGossipEvery slows the gossip timer of gateways, which otherwise causes a third of an idle
// one's wake-ups. No failover waits for gossip.
const lightGossipEvery = 500 * time.Millisecond

// loopbackSyncEvery is how often a data node on loopback compares its list of nodes with another's.
// That profile passes news on only twice, so the meta group's leader can miss a new node, which
// cannot join until such a comparison.
const loopbackSyncEvery = 3 * time.Second

func (m *Membership) configure() (*memberlist.Config, error) {
	conf := map[Profile]func() *memberlist.Config{
		Loopback: memberlist.DefaultLocalConfig, LAN: memberlist.DefaultLANConfig, WAN: memberlist.DefaultWANConfig,
	}[m.cfg.Profile]()
	if d := m.cfg.probeEvery; d != 0 {
		conf.ProbeInterval, conf.ProbeTimeout = d, d/2
	}
	if m.cfg.Self.Light {
		conf.GossipInterval = lightGossipEvery
	} else if m.cfg.Profile == Loopback {
		conf.PushPullInterval = loopbackSyncEvery
	}
	conf.EnableCompression = false // it allocates a 64 KiB table for every probe
	conf.Name = m.cfg.Self.name()
	var err error
	if conf.BindAddr, conf.BindPort, err = splitPort(m.cfg.Bind); err != nil {
		return nil, fmt.Errorf("membership: bind: %w", err)
	}
	conf.AdvertisePort = conf.BindPort
	if m.cfg.Self.Gossip != "" {
		if conf.AdvertiseAddr, conf.AdvertisePort, err = splitPort(m.cfg.Self.Gossip); err != nil {
			return nil, fmt.Errorf("membership: advertise: %w", err)
		}
	}
	if len(m.cfg.Key) > 0 {
		conf.SecretKey = m.cfg.Key
	}
	conf.Delegate, conf.Events, conf.Alive, conf.Merge = metaDelegate{m}, events{m}, gate{m}, gate{m}
	conf.Logger = slog.NewLogLogger(logAdapter{m.cfg.Logger.Handler()}, slog.LevelDebug)
	return conf, nil
}

// Members returns the live nodes, this one included, sorted by id.
func (m *Membership) Members() []Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.view.members()
}

// Cluster returns this node's cluster id or, if it has none yet, that of the nodes
// that it has met. It is empty if none of them has one.
func (m *Membership) Cluster() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.view.cluster()
}

// SetCluster announces this node's cluster, and waits until that has been sent.
func (m *Membership) SetCluster(cluster string, wait time.Duration) error {
	return m.announce(wait, func(self *Member) { self.Cluster, self.Ballot = cluster, nil })
}

// announce changes this node's description, and waits until that has been sent.
func (m *Membership) announce(wait time.Duration, change func(self *Member)) error {
	m.mu.Lock()
	self := m.view.self
	change(&self)
	meta, err := self.encode()
	if err == nil {
		m.view.self, m.meta = self, meta
	}
	m.mu.Unlock()
	if err != nil {
		return err
	}
	if err := m.list.UpdateNode(wait); err != nil {
		return fmt.Errorf("membership: announce: %w", err)
	}
	return nil
}

// Leave announces that this node leaves permanently, and waits until that has been
// sent. If the others miss it, they treat the node as lost.
func (m *Membership) Leave(wait time.Duration) error {
	if err := m.announce(wait, func(self *Member) { self.Leaving = true }); err != nil {
		return err
	}
	if err := m.list.Leave(wait); err != nil {
		return fmt.Errorf("membership: leave: %w", err)
	}
	return nil
}

// closeTimeout bounds how long Close waits for dials to unresponsive machines. Each
// takes up to half a minute and cannot be canceled.
const closeTimeout = time.Second

// Close stops gossip. Without Leave, the others detect the absence themselves.
func (m *Membership) Close() error {
	m.cancel()
	err := m.list.Shutdown()
	ended := make(chan struct{})
	go func() {
		m.wg.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(closeTimeout):
	}
	if err != nil {
		return fmt.Errorf("membership: close: %w", err)
	}
	return nil
}

// notifyLoop calls Config.Changed, once for several changes that come quickly.
func (m *Membership) notifyLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.change:
			m.cfg.Changed()
		}
	}
}

func (m *Membership) changed() {
	m.cfg.Metrics.Members.Set(float64(len(m.view.members())))
	select {
	case m.change <- struct{}{}:
	default:
	}
}
