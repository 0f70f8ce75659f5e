// Package ctl implements `rookery ctl`, the operator's client for the admin API.
package ctl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/rookery-im/rookery/cmd/rookery/settings"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/transport/admin"
)

// ErrUsage means that the arguments are invalid.
var ErrUsage = errors.New("invalid arguments")

// Usage is the help text.
const Usage = `Manages a cluster through the admin address of one of its nodes.

Usage:
  rookery ctl [--admin ADDR] COMMAND

Commands:
  status [--json]            show members, replicas, and what losing a node would lose
  join-token [--json]        print a token for rookery serve --join-token on a new node
       [--ttl 1h]            how long nodes can join with it, 7d at most
  join-token revoke TOKEN    end a join token early
  node list [--json]         list the nodes
  node remove ID|NUMBER      move a node's replicas away, then remove it permanently
       [--wait 10m]          how long to wait for that
       [--force]             remove it at once; data that only it holds is lost
       [--yes]               remove it even if that endangers a majority
  drain [--json]             move this node's clients and leadership to other nodes
  undrain                    let a drained node serve again
  upgrade status [--json]    show the cluster's feature level and what each node supports
  upgrade finalize [--json]  raise the feature level; nodes cannot be rolled back afterwards
  backup --to DIR|s3://...   back up the cluster with its media; without --to, list the S3 flags
       [--key-file F]        encrypt the backup with the key in this file
  user list [--json]         list the accounts
  user show ID [--json]      show an account and its devices, but no messages
  user password ID           set a new password, read from the terminal or standard input
       [--password-file F]   read it from a file instead
  user unlink ID DEVICE      unlink a device
  user ban|unban ID          end a user's sessions and refuse its logins, or allow them again
  user delete ID             delete an account and its waiting messages permanently
  invite                     create an invitation for one user
  api-key create [NAME]      print a new key for the server API; it is shown only once
  api-key list [--json]      list the API keys
  api-key revoke ID          make every node refuse an API key, permanently
  key list [--json]          list the keys whose tokens are valid
  key rotate                 sign new tokens with a new key; older tokens stay valid
  key retire ID              refuse the tokens of an older key, permanently

ADDR is host:port, http://host:port or the path of a socket file. The default is
ROOKERY_ADMIN, or else 127.0.0.1:9090.
`

// call is one invocation of the command.
type call struct {
	admin string
	json  bool
	force bool
	yes   bool
	ttl   string
	wait  time.Duration
	pause time.Duration // between polls of a removal's progress
	out   io.Writer
	http  *http.Client

	passwordFile string
	backup       backupFlags
}

// Run executes the command in args.
func Run(ctx context.Context, args []string, out io.Writer) error {
	return run(ctx, &call{out: out, pause: time.Second}, args)
}

func run(ctx context.Context, c *call, args []string) error {
	words, err := c.parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(c.out, Usage)
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	c.dial()
	defer c.http.CloseIdleConnections()
	switch line := strings.Join(words, " "); {
	case line == "status":
		return c.status(ctx)
	case line == "node list":
		return c.list(ctx)
	case len(words) == 3 && strings.HasPrefix(line, "node remove "):
		return c.remove(ctx, words[2])
	case line == "drain":
		return c.drain(ctx)
	case line == "undrain":
		return c.undrain(ctx)
	case line == "backup":
		return c.takeBackup(ctx)
	case line == "upgrade status":
		return c.upgrade(ctx, http.MethodGet, "/v1/upgrade")
	case line == "upgrade finalize":
		return c.upgrade(ctx, http.MethodPost, "/v1/upgrade:finalize")
	case len(words) > 0 && words[0] == "user":
		return c.user(ctx, words[1:])
	case len(words) > 0 && words[0] == "join-token":
		return c.joinToken(ctx, words[1:])
	case len(words) > 0 && words[0] == "api-key":
		return c.apiKey(ctx, words[1:])
	case line == "invite":
		return c.invite(ctx)
	case len(words) > 0 && words[0] == "key":
		return c.key(ctx, words[1:])
	case line == "":
		return fmt.Errorf("%w: a command is required\n\n%s", ErrUsage, Usage)
	default:
		return fmt.Errorf("%w: unknown command %q\n\n%s", ErrUsage, line, Usage)
	}
}

// parse accepts flags before, between and after the command's words.
func (c *call) parse(args []string) (words []string, err error) {
	f := flag.NewFlagSet("rookery ctl", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&c.admin, "admin", cmp.Or(plaintext.Unquote(os.Getenv("ROOKERY_ADMIN")), "127.0.0.1:9090"), "")
	f.StringVar(&c.passwordFile, "password-file", "", "")
	c.backup.add(f)
	f.BoolVar(&c.json, "json", false, "")
	f.StringVar(&c.ttl, "ttl", "", "")
	f.BoolVar(&c.force, "force", false, "")
	f.BoolVar(&c.yes, "yes", false, "")
	c.wait = 10 * time.Minute
	f.Func("wait", "", func(text string) (err error) {
		c.wait, err = settings.Duration(text)
		return err
	})
	for {
		if err := f.Parse(args); err != nil {
			return nil, err
		}
		if f.NArg() == 0 {
			c.admin, err = adminAddress(c.admin)
			return words, err
		}
		words, args = append(words, f.Arg(0)), f.Args()[1:]
	}
}

// adminAddress reads the address as the setting admin does.
func adminAddress(text string) (string, error) {
	address, err := admin.Address(plaintext.Trim(text))
	if err != nil {
		return "", err
	}
	if strings.ContainsRune(address, '/') {
		return plaintext.Path(address)
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return "", fmt.Errorf("the admin address %q is neither host:port nor a path with a /", address)
	}
	return address, nil
}

func (c *call) dial() {
	network := "tcp"
	if strings.ContainsRune(c.admin, '/') {
		network = "unix"
	}
	c.http = &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			if err := admin.CheckSocketPath(c.admin); err != nil && network == "unix" {
				return nil, err
			}
			return (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, c.admin)
		},
	}, Timeout: 30 * time.Second}
}

// ask sends a request to the node and decodes the response into answer.
func (c *call) ask(ctx context.Context, method, path string, answer any) error {
	return c.send(ctx, method, path, nil, answer)
}

// send is ask with a JSON body, unless that is nil.
func (c *call) send(ctx context.Context, method, path string, in, answer any) error {
	var data bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&data).Encode(in); err != nil {
			return fmt.Errorf("ctl: %w", err)
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://admin"+path, &data)
	if err != nil {
		return fmt.Errorf("ctl: %w", err)
	}
	if in != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	a, err := c.http.Do(r)
	if err != nil {
		return fmt.Errorf("no node responds at %s (set the address with --admin): %w", c.admin, err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		return fmt.Errorf("read the response from %s: %w", c.admin, err)
	}
	if a.StatusCode/100 != 2 {
		var problem struct{ Error string }
		if json.Unmarshal(body, &problem) != nil || problem.Error == "" {
			problem.Error = strings.TrimSpace(string(body))
		}
		return &responseError{c.admin, a.StatusCode, problem.Error}
	}
	if answer == nil {
		return nil
	}
	if err := json.Unmarshal(body, answer); err != nil {
		return fmt.Errorf("decode the response from %s: %w", c.admin, err)
	}
	return nil
}

// responseError is an error response of the admin API.
type responseError struct {
	admin   string
	status  int
	message string
}

func (e *responseError) Error() string {
	return fmt.Sprintf("%s (HTTP %d from %s)", e.message, e.status, e.admin)
}

func (c *call) invite(ctx context.Context) error {
	var made struct {
		Code      string
		ExpiresAt time.Time
	}
	if err := c.ask(ctx, http.MethodPost, "/v1/invites", &made); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "%s  valid until %s\n", made.Code, made.ExpiresAt.Format(time.RFC3339))
	return nil
}

func (c *call) print(v any) error {
	e := json.NewEncoder(c.out)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

func table(out io.Writer, fill func(io.Writer)) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fill(w)
	_ = w.Flush() // the reader may have gone
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
