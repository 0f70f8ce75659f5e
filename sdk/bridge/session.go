package bridge

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/version"
	"github.com/rookery-im/rookery/sdk/schema"
)

// config is the schema's Config. Its own fields hide the SDK's of the same names.
type config struct {
	client.Config
	Store, CAFile                         string
	TokenSource, IssuerToken, Credentials bool
	SDK                                   string // see sdkField
}

// sdkField is the language of the SDK that calls the library. It is not in the schema, because only the SDKs set it.
var sdkField = schema.Map[schema.Field]{{Name: "sdk", Value: schema.Field{Type: "string", Defaulted: true}}}

// session is one handle. Its exported methods are internal calls of the schema.
type session struct {
	bindings *bindings
	config   config
	mark     marker
	items    items
	ctx      context.Context // ends at Disconnect
	end      context.CancelFunc
	running  sync.WaitGroup // calls and event deliveries; added to under mu, or by one of them

	connecting sync.Mutex
	client     atomic.Pointer[client.Client]
	http       *http.Client // the client's
	closeOnce  sync.Once
	closeErr   error

	events     context.Context // ends at Disconnect, or when Run takes over
	endEvents  context.CancelFunc
	receiving  sync.WaitGroup
	isBot      atomic.Bool   // Run was called
	delivering sync.Mutex    // held from an event to its ack
	acked      chan struct{} // has room for that ack

	mu       sync.Mutex
	calls    map[int64]*call // the running calls; those without an id have negative keys
	results  []result        // of the latest maxCalls sends
	previous <-chan struct{} // closed once the latest ordered call has taken effect
	counter  int64           // numbers events, attempts, token requests, and calls without an id
	unacked  int64
	tokens   map[int64]chan tokenAnswer
	attempts map[int64]*attempt
}

func newSession(b *bindings, cfg config, mark marker) *session {
	s := &session{bindings: b, config: cfg, acked: make(chan struct{}, 1), calls: map[int64]*call{}, tokens: map[int64]chan tokenAnswer{}}
	s.mark, s.attempts = mark, map[int64]*attempt{}
	s.items.ready = make(chan struct{}, 1)
	s.ctx, s.end = context.WithCancel(context.Background())
	s.events, s.endEvents = context.WithCancel(s.ctx)
	return s
}

// clientConfig returns the SDK's configuration, without a store.
func (s *session) clientConfig() (client.Config, error) {
	cfg := s.config.Config
	if s.config.TokenSource && s.config.IssuerToken {
		return cfg, invalid("set only one of tokenSource and issuerToken")
	} else if s.config.TokenSource {
		cfg.TokenSource = s.askForToken
	} else if s.config.IssuerToken {
		cfg.IssuerToken = s.askForToken
	}
	if s.config.Credentials {
		cfg.Credentials = s.askForToken
	}
	cfg.Logger = s.log()
	cfg.ClientName = cmp.Or(cfg.ClientName, "rookery-"+cmp.Or(s.config.SDK, "c")+"/"+version.Number())

	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DialContext = s.mark.dialer(transport.DialContext)
	if s.config.CAFile != "" {
		text, err := os.ReadFile(s.config.CAFile)
		if err != nil {
			return cfg, fmt.Errorf("caFile: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(text) {
			return cfg, invalid("caFile: %s holds no certificate in PEM format", s.config.CAFile)
		}
	}
	cfg.HTTPClient = &http.Client{Transport: transport}
	return cfg, nil
}

func (s *session) Register(ctx context.Context, name string) error {
	cfg, err := s.clientConfig()
	if err != nil {
		return err
	}
	defer cfg.HTTPClient.CloseIdleConnections()
	return client.Register(ctx, cfg, name)
}

func (s *session) Connect(ctx context.Context) error { return s.connect(ctx, client.Open) }

// connect opens the client, unless it is open already.
func (s *session) connect(ctx context.Context, open func(context.Context, client.Config) (*client.Client, error)) error {
	s.connecting.Lock()
	defer s.connecting.Unlock()
	if s.client.Load() != nil {
		return nil
	}
	cfg, err := s.clientConfig()
	if err != nil {
		return err
	}
	if s.config.Store != "" {
		if cfg.Store, err = s.mark.openStore(s.config.Store); err != nil {
			return err
		}
	}
	c, err := open(ctx, cfg)
	if err != nil {
		cfg.HTTPClient.CloseIdleConnections()
		return err
	}

	s.http = cfg.HTTPClient
	s.client.Store(c)
	s.receiving.Add(1)
	s.running.Go(func() { s.receive(c) })
	return nil
}

// Disconnect waits for the calls before it closes the client, so that each accepted message reaches the store.
func (s *session) Disconnect() error {
	s.closeOnce.Do(func() {
		s.mu.Lock()
		s.end()
		s.mu.Unlock()
		s.running.Wait()
		if c := s.client.Load(); c != nil {
			s.closeErr = c.Close()
			s.http.CloseIdleConnections()
		}
	})
	return s.closeErr
}

func (s *session) Descriptor() (uintptr, error) { return s.items.descriptor() }

// explain marks an error that Disconnect has caused.
func (s *session) explain(err error) error {
	if s.ctx.Err() == nil || err == nil || failureOf(err).Code != "cancelled" {
		return err
	}
	if id := failureOf(err).QueuedID; id != "" {
		return queuedError{fmt.Errorf("%w; message %s stays queued", client.ErrClosed, id), id}
	}
	return client.ErrClosed
}
