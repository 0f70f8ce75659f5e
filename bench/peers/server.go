package main

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/bench/target"
)

//go:embed conf
var configs embed.FS

// peer is a messaging server to compare with.
type peer struct {
	name   string
	config string // in conf
	doc    string
	// command runs the server in the foreground.
	command func(tools tools, config, data string) *exec.Cmd
	// version is a command that prints the server's version.
	version     func(tools tools) *exec.Cmd
	newProtocol func(users int) protocol
	// newGroupProtocol, if set, puts all users into one group.
	newGroupProtocol func(users int) protocol
	// prepare makes users that exist before they connect.
	prepare func(c cluster, users, recipients []int) error
	// clusterConfig, in conf, is added to config in a cluster, and awaitCluster waits until that has
	// formed. A peer without them runs only alone.
	clusterConfig string
	awaitCluster  func(context.Context, cluster) error
	// stores is whether the server keeps messages for offline users.
	stores storage
	// introduced reports whether a user must have connected once to have a mailbox.
	introduced introduction
}

type storage uint8

const (
	storesNothing storage = iota
	storesMessages
)

type introduction uint8

const (
	notNeeded introduction = iota
	bySession
)

// tools are the paths of the servers' binaries.
type tools struct{ nats, mosquitto, erl string }

const xmppHost = "localhost"

func peers() []peer {
	natsCommand := func(t tools, config, _ string) *exec.Cmd { return exec.Command(t.nats, "-c", config) }
	natsVersion := func(t tools) *exec.Cmd { return exec.Command(t.nats, "-v") }
	streams := func(c cluster, _, recipients []int) error { return prepareJetStream(c[0].address, len(c), recipients) }
	return []peer{
		{
			name: "nats", config: "nats.conf", doc: "NATS core: requests and replies, nothing stored",
			command: natsCommand, version: natsVersion, newProtocol: func(int) protocol { return &natsCore{} },
			newGroupProtocol: func(int) protocol { return &natsSubject{} },
		},
		{
			name: "jetstream", config: "jetstream.conf", doc: "NATS JetStream, a durable consumer per user, synced every two minutes (the default)",
			command: natsCommand, version: natsVersion, newProtocol: func(int) protocol { return &jetStream{} }, prepare: streams, stores: storesMessages,
		},
		{
			name: "jetstream-sync", config: "jetstream-sync.conf", doc: "NATS JetStream, a durable consumer per user, with sync_interval: always",
			clusterConfig: "nats-cluster.conf", awaitCluster: awaitJetStream,
			command: natsCommand, version: natsVersion, newProtocol: func(int) protocol { return &jetStream{} }, prepare: streams, stores: storesMessages,
		},
		{
			name: "mosquitto", config: "mosquitto.conf", doc: "MQTT 3.1.1, QoS 1, persistent sessions",
			command:     func(t tools, config, _ string) *exec.Cmd { return exec.Command(t.mosquitto, "-c", config) },
			version:     func(t tools) *exec.Cmd { return exec.Command(t.mosquitto, "-h") },
			newProtocol: func(users int) protocol { return newMQTT(users) }, stores: storesMessages, introduced: bySession,
		},
		{
			name: "ejabberd", config: "ejabberd.yml", doc: "XMPP over WebSocket, stream management, receipts, offline storage in Mnesia",
			command: ejabberd, version: func(tools) *exec.Cmd {
				return exec.Command("dpkg-query", "-W", "-f", "ejabberd ${Version}", "ejabberd")
			},
			newProtocol: func(users int) protocol { return newXMPP(xmppHost, users) }, prepare: register, stores: storesMessages,
			newGroupProtocol: func(users int) protocol { return newMUC(xmppHost, users) },
		},
	}
}

func findPeer(name string) (peer, error) {
	var names []string
	for _, p := range peers() {
		if p.name == name {
			return p, nil
		}
		names = append(names, p.name)
	}
	return peer{}, fmt.Errorf("unknown peer %q; choose from %s", name, strings.Join(names, ", "))
}

// ejabberd is started as its package's ejabberdctl does in the foreground, but
// as the user who runs this, without a name on the network of Erlang nodes, and
// with data and logs in a directory of the run's.
func ejabberd(t tools, config, data string) *exec.Cmd {
	cmd := exec.Command(t.erl, "+K", "true", "+P", "250000", "+Q", "65536", "-noinput", "-mnesia", "dir", `"`+filepath.Join(data, "mnesia")+`"`, "-s", "ejabberd")
	cmd.Env = append(os.Environ(), "HOME="+data, "EJABBERD_CONFIG_PATH="+config, "EJABBERD_LOG_PATH="+filepath.Join(data, "ejabberd.log"),
		"ERL_CRASH_DUMP="+filepath.Join(data, "erl_crash.dump"))
	if found, err := filepath.Glob("/usr/lib/*/ejabberd-*/ebin"); err == nil && len(found) > 0 {
		cmd.Env = append(cmd.Env, "ERL_LIBS="+filepath.Dir(filepath.Dir(found[0])))
	}
	return cmd
}

// server is a running peer.
type server struct {
	peer     peer
	tools    tools
	dir      string
	config   string
	ports    target.Ports
	address  string // of clients
	api      string // of administration, if there is one
	route    string // for the other servers of a cluster
	template string // the configuration, with its placeholders
	cmd      *exec.Cmd
	gone     chan struct{} // closed when the process has ended
}

const startTimeout = 90 * time.Second

// reserve gives the server its ports, and a new directory within dir.
func (s *server) reserve(dir string) (err error) {
	if s.dir, err = os.MkdirTemp(dir, "peer-"+s.peer.name+"-"); err != nil {
		return fmt.Errorf("server: %w", err)
	}
	for _, address := range []*string{&s.address, &s.api, &s.route} {
		if *address, err = s.ports.Reserve(); err != nil {
			return err
		}
	}
	return nil
}

// configure writes the configuration file. The routes are those of all servers, this one included.
func (s *server) configure(routes []string) error {
	files := []string{s.peer.config}
	if len(routes) > 1 {
		files = append(files, s.peer.clusterConfig)
	}
	for _, name := range files {
		text, err := configs.ReadFile("conf/" + name)
		if err != nil {
			return fmt.Errorf("server: %w", err)
		}
		s.template += string(text)
	}

	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	filled := strings.NewReplacer(
		"@PORT@", port(s.address), "@API@", port(s.api), "@DATA@", s.dir, "@HOST@", xmppHost,
		"@ROUTE@", s.route, "@ROUTES@", "nats://"+strings.Join(routes, ", nats://"),
	).Replace(s.template)
	s.config = filepath.Join(s.dir, s.peer.config)
	if err := os.WriteFile(s.config, []byte(filled), 0o600); err != nil {
		return fmt.Errorf("server: %w", err)
	}
	return nil
}

// start starts the process and waits until it takes connections.
func (s *server) start(ctx context.Context) error {
	log, err := os.OpenFile(filepath.Join(s.dir, "output.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("server: %w", err)
	}
	defer log.Close()
	s.cmd = s.peer.command(s.tools, s.config, s.dir)
	s.cmd.Stdout, s.cmd.Stderr, s.cmd.Dir = log, log, s.dir
	if err := s.cmd.Start(); err != nil {
		return fmt.Errorf("server: %w", err)
	}
	s.gone = make(chan struct{})
	go func() {
		_ = s.cmd.Wait() // callers wait on gone, and do not need the exit status
		close(s.gone)
	}()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		c, err := net.DialTimeout("tcp", s.address, time.Second)
		if err == nil {
			return c.Close()
		}
		select {
		case <-s.gone:
			return fmt.Errorf("server: %s has exited: %s", s.peer.name, s.logTail())
		case <-ctx.Done():
			return fmt.Errorf("server: %s is not accepting connections: %w; %s", s.peer.name, err, s.logTail())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (s *server) logTail() string {
	b, err := os.ReadFile(filepath.Join(s.dir, "output.log"))
	if err != nil {
		return err.Error()
	}
	return string(b[max(0, len(b)-1000):])
}

func (s *server) pid() int { return s.cmd.Process.Pid }

// kill ends the process at once and waits for its end.
func (s *server) kill() error {
	if err := s.cmd.Process.Kill(); err != nil {
		return fmt.Errorf("server: %w", err)
	}
	<-s.gone
	return nil
}

// close ends the process, if it still runs, and removes its data.
func (s *server) close() error {
	var err error
	if s.gone != nil {
		err = s.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-s.gone:
		case <-time.After(15 * time.Second):
			err = s.kill()
		}
		if errors.Is(err, os.ErrProcessDone) {
			err = nil
		}
	}
	s.ports.Release()
	return errors.Join(err, os.RemoveAll(s.dir))
}

// settings are the configuration's lines, for the report.
func (s *server) settings() (out []string) {
	for line := range strings.Lines(s.template) {
		if line = strings.TrimRight(line, "\n"); line != "" && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			out = append(out, line)
		}
	}
	return out
}

// versionOf returns the first line of the peer's version output.
func versionOf(p peer, t tools) string {
	out, err := p.version(t).CombinedOutput()
	if len(out) == 0 && err != nil {
		return p.name + " of an unknown version"
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	return line
}

// register makes accounts by ejabberd's HTTP API, some at a time.
func register(c cluster, users, _ []int) error {
	const atOnce = 8
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: atOnce}}
	defer client.CloseIdleConnections()
	work := make(chan int)
	var wg sync.WaitGroup
	var once sync.Once
	var failed error
	for range atOnce {
		wg.Go(func() {
			for u := range work {
				if err := registerOne(client, "http://"+c[0].api+"/api/register", u); err != nil {
					once.Do(func() { failed = err })
				}
			}
		})
	}
	for _, u := range users {
		work <- u
	}
	close(work)
	wg.Wait()
	return failed
}

func registerOne(client *http.Client, url string, u int) error {
	body, err := json.Marshal(map[string]string{"user": user(u), "host": xmppHost, "password": xmppPassword})
	if err != nil {
		return err
	}
	r, err := client.Post(url, "application/json", bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("register: %w", err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(io.LimitReader(r.Body, 1000))
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("register: %s: %s", r.Status, text)
	}
	return err
}
