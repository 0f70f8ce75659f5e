package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/internal/selfsigned"
)

// Node that is measured.
type Node struct {
	*Admin
	About About
	// Endpoints are where clients connect. The first worked when the run began.
	Endpoints []endpoint.Endpoint
	// Cluster is the cluster's id. It is set only for a cluster that the bench did not start.
	Cluster string
	// Uncovered, if set, says why Metrics and Process do not cover all nodes of the cluster.
	Uncovered string
	// Lifted describes the limits disabled on our own node; Set describes its other settings.
	Lifted, Set []string
	// Network is the directory of the simulated sockets, if the node accepts them.
	Network string
	// Here is whether About.PID is a process on this machine.
	Here bool
	// Others are the other nodes of the cluster. Metrics and Process then cover all nodes together.
	Others []*Node

	name string // empty if the bench started this node
	own  *own
	rest *http.Client // of the first endpoint
}

// own is the process of a node that was started here.
type own struct {
	name    string
	binary  string
	args    []string
	env     []string
	network io.Closer // of simulated sockets, if this node has created it
	dir     string
	ports   Ports
	log     *os.File
	died    func(error) // see SelfConfig.Died
	asked   atomic.Bool // the bench has told the process to end
	process *exec.Cmd
	ended   chan struct{}
	next    SelfConfig // of a node that joins; none if there is no cluster
}

// SelfConfig configures a node that the bench starts.
type SelfConfig struct {
	Binary string // which has the command serve
	Dir    string // in which a directory of its own is made, and removed
	// CheckpointEvery is stricter than what a node does by itself, so that a
	// short run spans several checkpoints. With 0 the node keeps its default.
	CheckpointEvery time.Duration
	// Simulated is how many clients may connect with simulated sockets.
	Simulated int
	Extra     []string // flags of serve
	// CopyOf, if set, is a data directory with a copy of which the first node starts.
	CopyOf string
	// Joinable lets other nodes join, even if Nodes is 1.
	Joinable bool
	// Nodes of the cluster; alone where not above 1.
	Nodes int
	// Limited keeps the node's default send rate limit and open registration.
	Limited bool
	// TLS gives the node a self-signed certificate for clients.
	TLS bool
	// Died, if set, is called with an ErrEnded as soon as a node of the cluster ends unasked.
	Died func(error)

	earlier int    // nodes of its cluster
	network string // see Node.Network
}

// Self starts a node with a data directory of its own.
func Self(ctx context.Context, cfg SelfConfig) (*Node, error) {
	o, address, err := newOwn(fmt.Sprint("node ", cfg.earlier+1), cfg)
	if err != nil {
		return nil, err
	}
	admin := filepath.Join(o.dir, "admin.sock")
	command := []string{"serve"}
	if cfg.Simulated > 0 {
		command = []string{"bench", SimulatedCommand}
	}
	var lifted, set []string
	command = append(command, "--data", filepath.Join(o.dir, "data"), "--listen", address, "--admin", admin)
	if cfg.CheckpointEvery > 0 {
		command = append(command, "--checkpoint-every", cfg.CheckpointEvery.String())
		set = []string{fmt.Sprintf("checkpoint every %v", cfg.CheckpointEvery)}
	}
	if cfg.Limited {
		command = append(command, "--registration", "open")
	} else {
		command = append(command, "--registration", "closed", "--rate-sends", "1000000/1000000")
		lifted = []string{"rate of sends of a device (1000000/s, burst 1000000)", "registration (users are made over the admin address)"}
	}
	o.args = slices.Concat(command, cfg.Extra)
	n := &Node{Admin: NewAdmin(admin), Here: true, Lifted: lifted, Set: set, own: o}
	n.SetEndpoints(endpoint.Own(address, cfg.TLS))
	n.Set = append(n.Set, cfg.Extra...)
	if err := n.begin(ctx, cfg); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// newOwn prepares a directory, a log and a client address for a process.
func newOwn(name string, cfg SelfConfig) (o *own, address string, err error) {
	o = &own{name: name, binary: cfg.Binary, died: cfg.Died}
	if o.dir, err = os.MkdirTemp(cfg.Dir, "rookery-bench-"); err != nil {
		return nil, "", fmt.Errorf("target: %w", err)
	}
	if address, err = o.ports.Reserve(); err != nil {
		return nil, "", errors.Join(err, os.RemoveAll(o.dir))
	}
	if o.log, err = os.Create(filepath.Join(o.dir, "log")); err != nil {
		return nil, "", errors.Join(fmt.Errorf("target: %w", err), os.RemoveAll(o.dir))
	}
	return o, address, nil
}

// begin starts the node, and the others of its cluster.
func (n *Node) begin(ctx context.Context, cfg SelfConfig) error {
	if cfg.Simulated > 0 {
		if err := n.simulateSockets(&cfg); err != nil {
			return err
		}
	}
	if cfg.CopyOf != "" {
		if err := copyData(filepath.Join(n.own.dir, "data"), cfg.CopyOf); err != nil {
			return err
		}
	}
	if cfg.TLS {
		if err := n.useTLS(); err != nil {
			return err
		}
	}
	gossip := ""
	if cfg.Nodes > 1 || cfg.Joinable {
		var err error
		if gossip, err = n.own.ports.Reserve(); err != nil {
			return err
		}
		n.own.args = append(n.own.args, "--gossip", gossip)
	}
	err := n.Start(ctx)
	if err != nil {
		return err
	}
	if n.About, err = n.Admin.About(ctx); err != nil || gossip == "" {
		return err
	}
	return n.grow(ctx, cfg, gossip)
}

func copyData(to, from string) error {
	if err := errors.Join(os.Mkdir(to, 0o700), os.CopyFS(to, os.DirFS(from))); err != nil {
		return fmt.Errorf("target: copy %s: %w", from, err)
	}
	return nil
}

func (n *Node) useTLS() error {
	// Without the address, a draining node would not tell its clients which node to go to.
	pair, err := selfsigned.PEM("rookery bench", net.IPv4(127, 0, 0, 1))
	if err != nil {
		return err
	}
	file := filepath.Join(n.own.dir, "tls.pem")
	n.own.args = append(n.own.args, "--tls-cert", file, "--tls-key", file)
	n.Set = append(n.Set, "TLS for clients")
	return os.WriteFile(file, pair, 0o600)
}

// SetEndpoints says where clients connect.
func (n *Node) SetEndpoints(all ...endpoint.Endpoint) {
	n.Endpoints, n.rest = all, &http.Client{Transport: all[0].Transport(), Timeout: callTimeout}
}

// TLS reports whether clients connect with TLS.
func (n *Node) TLS() bool { return n.Endpoints[0].TLS }

// as returns a REST client of the device with the token.
func (n *Node) as(token string) *Admin {
	return &Admin{base: n.Endpoints[0].URL(), token: token, http: n.rest}
}

// Own reports whether the node was started here, so that it may be killed.
func (n *Node) Own() bool { return n.own != nil }

// Name says which of our own nodes this is, such as "node 2".
func (n *Node) Name() string {
	if n.own == nil {
		return n.name
	}
	return n.own.name
}

// Reset kills a node of our own, and starts it with an empty data directory.
func (n *Node) Reset(ctx context.Context) error {
	if err := n.Kill(); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(n.own.dir, "data")); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	return n.Start(ctx)
}

// errNotOwn means that the bench did not start the node.
var errNotOwn = errors.New("target: only a node started by the bench itself may be killed: use --self")

// Start starts a node of our own and waits until it is ready.
func (n *Node) Start(ctx context.Context) error {
	if n.own == nil {
		return errNotOwn
	}
	if err := n.own.start(); err != nil {
		return err
	}
	n.About.PID = n.own.process.Process.Pid
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		err := n.Ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-n.own.ended:
			return n.own.endError()
		case <-ctx.Done():
			return fmt.Errorf("target: the node did not become ready: %w", err)
		case <-time.After(2 * time.Millisecond):
		}
	}
}

func (o *own) start() error {
	cmd := exec.Command(o.binary, o.args...)
	cmd.Stdout, cmd.Stderr = o.log, o.log
	// Only flags configure the measured node, because they are printed in the report.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROOKERY_") })
	cmd.Env = append(cmd.Env, o.env...)
	dieWithUs(cmd)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("target: start the node: %w", err)
	}
	o.process, o.ended = cmd, make(chan struct{})
	o.asked.Store(false)
	go func() {
		defer close(o.ended)
		_ = cmd.Wait() // a node that was killed ends with an error
		if !o.asked.Load() && o.died != nil {
			o.died(o.endError())
		}
	}()
	return nil
}

// ErrEnded means that a node of our own has ended although the bench did not stop it.
var ErrEnded = errors.New("ended")

// logMark starts each line of an error that quotes a node's log.
const logMark = "\n  log: "

var quotedLog = regexp.MustCompile(logMark + ".*")

// SplitLog separates the text of an error from the logs that it quotes.
func SplitLog(text string) (rest, log string) {
	return quotedLog.ReplaceAllString(text, ""), strings.Join(quotedLog.FindAllString(text, -1), "")
}

// endError describes a process that has ended in one line, and quotes the rest of its reason below that.
func (o *own) endError() error {
	why := strings.ReplaceAll(o.lastWords(), "\n", logMark)
	if why != "" {
		why = ": " + why
	}
	return fmt.Errorf("%s (process %d) %w with %v%s", o.name, o.process.Process.Pid, ErrEnded, o.process.ProcessState, why)
}

// fatal begins a crash report of Go, or the error with which the command ends.
var fatal = regexp.MustCompile(`(?m)^(panic|fatal error|rookery): `)

// lastWords returns the reason that the process has logged for its end. One that was killed has logged none.
func (o *own) lastWords() string {
	const most = 2000
	text, err := os.ReadFile(o.log.Name())
	if err != nil {
		return err.Error()
	}
	log := strings.TrimSpace(string(text))
	from := strings.LastIndexByte(log, '\n') + 1
	if at := fatal.FindStringIndex(log); at != nil {
		from = at[0]
	} else if o.process.ProcessState.ExitCode() <= 0 {
		return ""
	}
	return log[from:min(from+most, len(log))]
}

// Kill ends a node of our own as a crash does, kill -9, and waits until it has gone.
func (n *Node) Kill() error {
	if n.own == nil {
		return errNotOwn
	}
	n.own.asked.Store(true)
	if err := n.own.process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("target: kill the node: %w", err)
	}
	<-n.own.ended
	return nil
}

// KillAll kills the nodes of our own cluster.
func (n *Node) KillAll() (err error) {
	for _, node := range n.All() {
		err = errors.Join(err, node.Kill())
	}
	return err
}

// Close kills our own nodes, whose data nobody needs, and removes their directories. It leaves any other node alone.
func (n *Node) Close() error {
	n.Admin.http.CloseIdleConnections()
	if n.rest != nil {
		n.rest.CloseIdleConnections()
	}
	var errs []error
	if n.own != nil && n.own.process != nil {
		errs = append(errs, n.KillAll())
	}
	for _, other := range n.Others {
		errs = append(errs, other.Close())
	}
	if n.own == nil {
		return nil
	}
	if n.own.network != nil {
		errs = append(errs, n.own.network.Close())
	}
	n.own.ports.Release()
	return errors.Join(append(errs, n.own.log.Close(), os.RemoveAll(n.own.dir))...)
}

// Log copies what the node has logged.
func (n *Node) Log(w io.Writer) error {
	if n.own == nil {
		return errNotOwn
	}
	f, err := os.Open(n.own.log.Name())
	if err != nil {
		return fmt.Errorf("target: log: %w", err)
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}
