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
const Usage = `Manage a cluster through the admin address of one of its nodes.

Usage:
  rookery ctl [--admin ADDR] COMMAND

Commands:
  status [--json]            show the nodes, their replicas, and the impact of losing each node
       [--check]             exit with status 0 only if the cluster is OK
       [--wait 5m]           wait up to this long for the cluster to become OK; implies --check
       [--metrics HOST:PORT] with --check: query the metrics address of every node that HOST resolves to
       [--allow-absent]      with --metrics: also succeed if HOST does not resolve, for example before the cluster is installed
  join-token [--json]        print a token that a new node passes to rookery serve --join-token
       [--ttl 1h]            how long the token is valid, at most 7d
       [--role ROLE]         restrict the token to nodes with this role: gateway or data
  join-token revoke TOKEN    revoke a join token before it expires
  node list [--json]         list the nodes
  node remove ID|NUMBER      move a node's replicas to other nodes, then remove the node permanently
       [--wait 10m]          how long to wait for the removal to finish
       [--force]             remove the node immediately; data that is stored only on that node is lost
       [--yes]               skip the confirmation, and remove the node even if that puts a majority (quorum) at risk
       [--cancel]            cancel a removal that is in progress
  drain [--json]             move this node's clients and Raft leadership to other nodes, and show the progress
       [--when-safe]         before draining, wait until every Raft group has a quorum without this node; --wait sets the timeout
  undrain                    cancel a drain, so that the node serves clients again
  clock accept               after a clock jump, confirm that this node's clock is correct; data that has expired according to this clock is deleted
       [--yes]               skip the confirmation (required in scripts)
  upgrade status [--json]    show the cluster's feature level and the levels that each node supports
  upgrade finalize [--json]  raise the feature level; nodes cannot be rolled back afterwards
  backup --to DIR|s3://...   back up the cluster, including media files; run it without flags to list the S3 flags
       [--key-file F]        encrypt the backup with the key in this file
  setting list [--json]      show this node's settings and their sources, with non-default settings first
  setting set NAME VALUE     change a setting on every node, without a restart
       [--yes]               lower a retention limit without confirmation, even though that deletes data (required in scripts)
  setting unset NAME         remove the cluster-wide value; each node then uses its own value, or one inherited from other nodes
       [--yes]               also remove the inherited values, even if that lowers a retention limit and deletes data
  user list [--json]         list the accounts
  user show ID [--json]      show an account, its devices and its recently closed connections, but no messages
  user password ID           set a new password, which is read from the terminal or standard input
       [--password-file F]   read the password from this file instead
  user unlink ID DEVICE      unlink a device; the device then erases its chats
       [--yes]               skip the confirmation (required in scripts)
  user ban|unban ID          ban a user or lift the ban; a banned user is disconnected and cannot log in
       [--until 7d|TIME]     lift the ban automatically after a duration, or at a given time (include the time zone)
  user purge ID [--json]     ban a user, and remove the user's messages, reactions, status posts and files from the server
       [--wait 10m]          how long to wait for the purge to finish; 0 starts the purge without waiting
       [--yes]               skip the confirmation (required in scripts)
  user delete ID             permanently delete an account and its queued messages
       [--media]             also delete all files that the user has uploaded
       [--yes]               skip the confirmation (required in scripts)
  connections [--json]       list the open connections of all nodes
       [--user ID]           list only this user's connections; you can also filter with --address IP and --node NUMBER
       [--closed]            list recently closed connections instead, with their close codes and reasons
       [--by COLUMN]         count the connections by address, client or node, with the largest count first
       [--limit 100]         maximum number of rows, up to 10000
  usage [--json]             show each node's disk and memory usage by category, and the largest mailboxes
  actor top [--json]         show the busiest actors (such as users and groups), shards and senders across all nodes
       [--for 5s]            how long to measure, at most 20s
       [--limit 10]          maximum number of rows in each table, up to 100
  actor show ID [--json]     for one user or group, show its shard, its node, its queued work and its last failure
  trace USER [--json]        print live events for a user's connections and messages, without message content
       [--for 1m]            how long to trace, at most 1h
  debug --to FILE.zip        collect diagnostics from all nodes into one archive for a bug report
       [--json]              print the archive's manifest, which lists anything that could not be collected
  group delete ID            permanently delete a group or channel and its history
       [--yes]               skip the confirmation (required in scripts)
  media delete ID            permanently take down a media file, including all uploads that have the same content
  media taken-down           list the files that were taken down; "rookery restore" and "rookery recover" read this list with --taken-down
  invite [--json]            print an invitation link that lets one person create an account
  report list [resolved]     list the open (or resolved) reports that users have filed, newest first
       [--limit 100] [--json]
  report resolve ID          mark a report as resolved
  audit [operator|api-key]   show the audit log of actions by operators and API keys, newest first
       [--user ID]           show only the entries about this user
       [--limit 100] [--json]
  api-key create [NAME]      create a key for the server API and print it; the key is shown only once
  api-key list [--json]      list the API keys
  api-key revoke ID          permanently revoke an API key on every node
  webhooks failed [--json]   list the failed events, which the webhook receiver has repeatedly refused
  webhooks retry [ID...]     retry the given failed events now; without ids, retry all failed events
  webhooks drop ID...|--all  permanently delete failed events
  key list [--json]          list the token signing keys that are currently accepted
  key rotate                 sign new tokens with a new key; existing tokens stay valid
  key retire ID              permanently stop accepting tokens that were signed with an older key

ADDR is host:port, http://host:port, https://host:port or the path of a Unix socket. The
default is the value of ROOKERY_ADMIN, or 127.0.0.1:9090 if that variable is not set.

If the admin address requires a token or uses TLS, pass the following flags. Each flag also
has an environment variable, such as ROOKERY_ADMIN_TOKEN_FILE.
  --admin-token-file F       file with the node's admin token
  --admin-ca F               CA certificate that verifies the admin address, instead of the system's CAs
  --admin-tls-cert F         certificate that the admin address presents; it is trusted regardless of the host name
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
		return errors.New("--check applies only to status")
	case c.all && line != "webhooks retry" && line != "webhooks drop":
		return errors.New("--all applies only to webhooks retry and webhooks drop, without ids")
	case c.media && !strings.HasPrefix(line, "user delete "):
		return errors.New("--media applies only to user delete")
	case c.until != nil && !strings.HasPrefix(line, "user ban "):
		return errors.New("--until applies only to user ban")
	case c.about != nil && !strings.HasPrefix(line, "audit") && line != "connections":
		return errors.New("--user applies only to audit and connections")
	case len(c.connectionQuery) > 0 && line != "connections":
		return errors.New("--address, --node, --by and --closed apply only to connections")
	case c.period != 0 && line != "actor top" && !strings.HasPrefix(line, "trace"):
		return errors.New("--for applies only to actor top and trace")
	case c.whenSafe && line != "drain":
		return errors.New("--when-safe applies only to drain")
	case c.metrics != "" && (!c.check || c.json):
		return errors.New("--metrics requires status --check, and cannot be combined with --json")
	case c.allowAbsent && c.metrics == "":
		return errors.New("--allow-absent applies only to status --check --metrics")
	case c.cancel && (!strings.HasPrefix(line, "node remove ") || c.force):
		return errors.New("--cancel applies only to node remove, without --force")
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
	// The warning is not printed to standard output, because scripts read the link from there.
	if made.Warning != "" {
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
