// Package ctl implements `rookery ctl`, the operator's client for the admin API.
package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/term"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// ErrUsage means that the arguments are invalid.
var ErrUsage = errors.New("invalid arguments")

// Usage is the help text.
const Usage = `Manages a cluster through the admin address of one of its nodes.

Usage:
  rookery ctl [--admin ADDR] COMMAND

Commands:
  status [--json]            show members, replicas, and what losing a node would lose
       [--check]             exit with 0 only if the cluster is OK
       [--wait 5m]           wait this long for that; it implies --check
       [--metrics HOST:PORT] with --check: ask the metrics address of every node of that name
       [--allow-absent]      with --metrics: also pass if the name has no address, as before an installation
  join-token [--json]        print a token for rookery serve --join-token on a new node
       [--ttl 1h]            how long nodes can join with it, 7d at most
       [--role ROLE]         only for nodes with this role: gateway or data
  join-token revoke TOKEN    end a join token early
  node list [--json]         list the nodes
  node remove ID|NUMBER      move a node's replicas away, then remove it permanently
       [--wait 10m]          how long to wait for that
       [--force]             remove it at once; data that only it holds is lost
       [--yes]               do not ask, and remove it even if that endangers a majority
       [--cancel]            end a removal that has not finished
  drain [--json]             redirect this node's clients, hand over its leadership, and show the progress
       [--when-safe]         first wait, up to --wait, until every majority can do without it
  undrain                    end a drain, and let the node serve again
  clock accept               confirm this node's clock, and delete what is overdue by it
       [--yes]               do not ask; a script needs it
  upgrade status [--json]    show the cluster's feature level and what each node supports
  upgrade finalize [--json]  raise the feature level; nodes cannot be rolled back afterwards
  backup --to DIR|s3://...   back up the cluster with its media; without --to, list the S3 flags
       [--key-file F]        encrypt the backup with the key in this file
  setting list [--json]      show this node's settings and their sources, the changed ones first
  setting set NAME VALUE     change a setting on every node, while they run
       [--yes]               do not ask before it lowers a limit that deletes; a script needs it
  setting unset NAME         end that value; each node uses its own or its inherited one again
       [--yes]               also end the inherited values, even if that lowers a limit that deletes
  user list [--json]         list the accounts
  user show ID [--json]      show an account, its devices and its recent closes, but no messages
  user password ID           set a new password, read from the terminal or standard input
       [--password-file F]   read it from a file instead
  user unlink ID DEVICE      unlink a device, which then erases its chats
       [--yes]               do not ask; a script needs it
  user ban|unban ID          end a user's sessions and refuse its logins, or allow them again
       [--until 7d|TIME]     end the ban by itself, after a duration or at a time with a zone
  user purge ID [--json]     ban a user, and remove its messages, reactions, status posts and files from the server
       [--wait 10m]          how long to follow that; with 0, only start it
       [--yes]               do not ask; a script needs it
  user delete ID             delete an account and its waiting messages permanently
       [--media]             also delete all its uploads
       [--yes]               do not ask; a script needs it
  connections [--json]       list the open connections of all nodes
       [--user ID]           only those of this user; also --address IP and --node NUMBER
       [--closed]            list recent closes instead, each with its code and reason
       [--by COLUMN]         count them by address, client or node, the largest first
       [--limit 100]         how many rows, 10000 at most
  usage [--json]             show each node's disk and memory by kind, and the largest mailboxes
  actor top [--json]         show the busiest actors, shards and senders of all nodes
       [--for 5s]            how long to measure, 20s at most
       [--limit 10]          how many of each, 100 at most
  actor show ID [--json]     show where a user or group lives, what waits for it, and its last fault
  trace USER [--json]        print what happens to a user's connections and messages, without content
       [--for 1m]            for how long, 1h at most
  debug --to FILE.zip        write one archive from all nodes for a bug report
       [--json]              print its manifest, which lists what is missing
  group delete ID            delete a group or channel and its history permanently
       [--yes]               do not ask; a script needs it
  media delete ID            take a file down permanently, with every id of the same bytes
  media taken-down           print the list of takedowns, for --taken-down of restore and recover
  invite [--json]            print a link with which one person creates an account
  report list [resolved]     show users' open reports, or the resolved ones, newest first
       [--limit 100] [--json]
  report resolve ID          close a report
  audit [operator|api-key]   show what operators and API keys did, newest first
       [--user ID]           only the entries about this user
       [--limit 100] [--json]
  api-key create [NAME]      print a new key for the server API; it is shown only once
  api-key list [--json]      list the API keys
  api-key revoke ID          make every node refuse an API key, permanently
  webhooks failed [--json]   list the events that the receiver keeps refusing
  webhooks retry [ID...]     send these events again now, or all of them
  webhooks drop ID...|--all  delete such events permanently
  key list [--json]          list the keys whose tokens are valid
  key rotate                 sign new tokens with a new key; older tokens stay valid
  key retire ID              refuse the tokens of an older key, permanently

ADDR is host:port, http://host:port, https://host:port or the path of a socket file. The
default is ROOKERY_ADMIN, or else 127.0.0.1:9090. A locked admin address needs these flags,
or their variables, such as ROOKERY_ADMIN_TOKEN_FILE:
  --admin-token-file F       the node's token
  --admin-ca F               the CA of its certificate, instead of the system's
  --admin-tls-cert F         or that certificate itself, trusted under any name
`

// call is one invocation of the command.
type call struct {
	admin string
	json  bool
	force bool
	yes   bool
	all   bool
	media bool
	ttl   string
	limit int
	role  *string // nil without the flag, so that an empty value is an error
	wait  time.Duration
	pause time.Duration // between polls of a removal's progress
	out   io.Writer
	http  *http.Client

	credentials adminkey.Files
	access      adminkey.Access

	check, cancel bool
	whenSafe      bool
	metrics       string
	allowAbsent   bool
	lookup        func(ctx context.Context, host string) ([]string, error)
	terminal      io.Reader // nil in a script
	prompt        io.Writer

	until, about *string // --until and --user; nil without the flag, so that an empty value is an error

	period  time.Duration // --for; 0 without the flag
	limited bool          // --limit is given
	waits   bool          // --wait is given

	connectionQuery url.Values // see addConnectionFlags

	passwordFile string
	backup       backupFlags
}

// Run executes the command in args.
func Run(ctx context.Context, args []string, out io.Writer) error {
	c := &call{out: out, pause: time.Second, lookup: net.DefaultResolver.LookupHost, prompt: os.Stderr}
	if term.IsTerminal(int(os.Stdin.Fd())) {
		c.terminal = os.Stdin
	}
	return run(ctx, c, args)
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
	case len(words) == 3 && strings.HasPrefix(line, "media delete "):
		return c.deleteMedia(ctx, words[2])
	case len(words) == 3 && strings.HasPrefix(line, "group delete "):
		return c.deleteGroup(ctx, words[2])
	case line == "media taken-down":
		return c.printTakedowns(ctx)
	case line == "drain":
		return c.drain(ctx)
	case line == "undrain":
		return c.undrain(ctx)
	case line == "clock accept":
		return c.acceptClock(ctx)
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
	case len(words) > 0 && words[0] == "setting":
		return c.setting(ctx, words[1:])
	case len(words) > 0 && words[0] == "webhooks":
		return c.webhooks(ctx, words[1:])
	case len(words) > 0 && words[0] == "actor":
		return c.actor(ctx, words[1:])
	case len(words) > 0 && words[0] == "trace":
		return c.trace(ctx, words[1:])
	case line == "connections":
		return c.connections(ctx)
	case line == "debug":
		return c.debug(ctx)
	case line == "usage":
		return c.showUsage(ctx)
	case line == "invite":
		return c.invite(ctx)
	case len(words) > 0 && words[0] == "key":
		return c.key(ctx, words[1:])
	case len(words) > 0 && (words[0] == "report" || words[0] == "reports"):
		return c.report(ctx, words[1:])
	case len(words) > 0 && words[0] == "audit":
		return c.audit(ctx, words[1:])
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
	c.addConnectionFlags(f)
	f.BoolVar(&c.json, "json", false, "")
	f.IntVar(&c.limit, "limit", 100, "")
	f.StringVar(&c.ttl, "ttl", "", "")
	f.Func("role", "", func(role string) error { c.role = &role; return nil })
	f.Func("until", "", func(until string) error { c.until = &until; return nil })
	f.Func("user", "", func(user string) error { c.about = &user; return nil })
	f.BoolVar(&c.force, "force", false, "")
	f.BoolVar(&c.all, "all", false, "")
	f.BoolVar(&c.media, "media", false, "")
	f.BoolVar(&c.yes, "yes", false, "")
	f.BoolVar(&c.check, "check", false, "")
	f.BoolVar(&c.whenSafe, "when-safe", false, "")
	f.BoolVar(&c.cancel, "cancel", false, "")
	f.StringVar(&c.metrics, "metrics", "", "")
	f.BoolVar(&c.allowAbsent, "allow-absent", false, "")
	c.credentials.Flags(f)
	f.Func("for", "", c.setPeriod)
	f.Func("wait", "", func(text string) (err error) {
		c.waits = true
		c.wait, err = settings.Duration(text)
		return err
	})
	for {
		if err := f.Parse(args); err != nil {
			return nil, err
		}
		if f.NArg() == 0 {
			f.Visit(func(given *flag.Flag) { c.limited = c.limited || given.Name == "limit" })
			c.check = c.check || c.waits && slices.Equal(words, []string{"status"}) // a script must not go on unchecked
			if !c.waits && !c.check {
				c.wait = 10 * time.Minute
			}
			return words, cmp.Or(c.checkFlags(strings.Join(words, " ")), c.readAccess())
		}
		words, args = append(words, f.Arg(0)), f.Args()[1:]
	}
}

func (c *call) setPeriod(text string) (err error) {
	if c.period, err = settings.Duration(text); err == nil && c.period <= 0 {
		return errors.New("must be above 0")
	}
	return err
}

// checkFlags refuses a flag that would otherwise be ignored at a cost.
func (c *call) checkFlags(line string) error {
	switch {
	case c.limit < 1:
		return errors.New("--limit must be at least 1")
	case c.check && line != "status":
		return errors.New("--check belongs to status")
	case c.all && line != "webhooks retry" && line != "webhooks drop":
		return errors.New("--all belongs to webhooks retry and webhooks drop, without ids")
	case c.media && !strings.HasPrefix(line, "user delete "):
		return errors.New("--media belongs to user delete")
	case c.until != nil && !strings.HasPrefix(line, "user ban "):
		return errors.New("--until belongs to user ban")
	case c.about != nil && !strings.HasPrefix(line, "audit") && line != "connections":
		return errors.New("--user belongs to audit and connections")
	case len(c.connectionQuery) > 0 && line != "connections":
		return errors.New("--address, --node, --by and --closed belong to connections")
	case c.period != 0 && line != "actor top" && !strings.HasPrefix(line, "trace"):
		return errors.New("--for belongs to actor top and trace")
	case c.whenSafe && line != "drain":
		return errors.New("--when-safe belongs to drain")
	case c.metrics != "" && (!c.check || c.json):
		return errors.New("--metrics needs status --check, and has no --json")
	case c.allowAbsent && c.metrics == "":
		return errors.New("--allow-absent belongs to status --check --metrics")
	case c.cancel && (!strings.HasPrefix(line, "node remove ") || c.force):
		return errors.New("--cancel belongs to node remove, without --force")
	}
	return nil
}

func (c *call) invite(ctx context.Context) error {
	var made struct {
		Code      string    `json:"code"`
		Link      string    `json:"link,omitempty"`
		ExpiresAt time.Time `json:"expiresAt"`
		Warning   string    `json:"warning,omitempty"`
	}
	if err := c.ask(ctx, http.MethodPost, "/v1/invites", &made); err != nil {
		return err
	}
	if c.json {
		return c.print(made)
	}
	fmt.Fprintf(c.out, "%s  valid until %s\n", cmp.Or(made.Link, made.Code), made.ExpiresAt.Format(time.RFC3339))
	if made.Warning != "" { // a script reads the link from the standard output
		fmt.Fprintf(c.prompt, "WARNING: %s.\n", shown(made.Warning))
	}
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
