package chat

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// ErrUsage marks an error in the command line.
var ErrUsage = errors.New("rookery chat --help lists the flags")

// options holds the flags and environment variables.
type options struct {
	server, user, state string
	passwordFile        string
	tokenFile           string
	issuerTokenFile     string
	password, invite    string
	register            bool
	changePassword      bool
	noEncryption        bool
	allowPlaintext      bool
	line, stay          bool
	wait                time.Duration
}

// anyTokenFile is the file that replaces the password, if any.
func (o options) anyTokenFile() string { return cmp.Or(o.tokenFile, o.issuerTokenFile) }

// Run is `rookery chat` with these arguments. It ends with ctx, or when the
// person leaves.
func Run(ctx context.Context, args []string, in io.Reader, out, stderr io.Writer) (err error) {
	o, err := parse(args, os.Getenv, stderr)
	if err != nil {
		return err
	}
	// Exit cleanly when the terminal closes, as it does when ssh disconnects.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	st, err := openState(o.state, os.Getenv)
	if err != nil {
		return err
	}
	c := newConsole(in, out, stderr)
	if o.changePassword && !c.interactive() {
		return errors.New("--change-password needs a terminal, to ask before it logs out your other devices")
	}
	d := &loginFlow{console: c, state: st, given: o, password: o.password, invite: o.invite}
	a, sdk, err := d.enter(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil // the user changed their mind
		}
		return err
	}
	if o.changePassword {
		return errors.Join(d.changePassword(ctx, a, sdk), sdk.Close())
	}
	k, err := openController(ctx, a, sdk)
	if err != nil {
		return errors.Join(err, sdk.Close())
	}
	k.noEncryption = o.noEncryption
	defer func() {
		if k.keysUnsent {
			fmt.Fprintln(stderr, "Some keys are not sent yet, so others may be unable to read your messages until rookery chat runs again.")
		}
		if k.vaultBehind != nil {
			fmt.Fprintf(stderr, "The vault lacks the newest messages until rookery chat runs again: %s.\n", explain(k.vaultBehind))
		}
		if k.logout.done.Load() {
			fmt.Fprintf(c.out, "* %s is logged out\n", a.User)
			err = errors.Join(err, os.RemoveAll(a.dir))
		}
		if k.logout.unconfirmed.Load() {
			fmt.Fprintln(stderr, "The server has not confirmed that all your groups know of the logout. It will notify them as soon as possible.")
		}
		if k.logout.unlinked.Load() {
			fmt.Fprintln(stderr, "This device was unlinked, so its history is erased. Start rookery chat again to log in.")
		}
		for _, t := range k.transfers {
			fmt.Fprintf(stderr, "Interrupted: %s.\n", t.What)
		}
	}()
	signs := signsFor(os.Getenv)
	if o.line || !c.screen() || os.Getenv("TERM") == "dumb" {
		l := &lineMode{controller: k, console: c, signs: signs, stay: o.stay, wait: o.wait, server: a.Server}
		return l.run(ctx)
	}
	f, err := newFullScreen(k, c, a.Server, signs)
	if err != nil {
		return errors.Join(err, k.close())
	}
	err = f.run(ctx)
	if n := k.model.Unsent(); n > 0 && !k.logout.done.Load() {
		fmt.Fprintf(stderr, "Not sent yet: %d. Unsent messages are kept, and will be sent when rookery chat runs again.\n", n)
	}
	return err
}

func parse(args []string, getenv func(string) string, stderr io.Writer) (options, error) {
	o := options{password: getenv("ROOKERY_PASSWORD"), invite: getenv("ROOKERY_INVITE")}
	fs := flag.NewFlagSet("rookery chat", flag.ContinueOnError)
	fs.SetOutput(stderr)
	fs.Usage = func() {
		fmt.Fprint(stderr, "Usage: rookery chat [flags]\n\nA chat client for the terminal. It runs full screen. In a pipe, it reads and prints plain lines (line mode).\nSee docs/users/chat.md.\n\n")
		fs.PrintDefaults()
		fmt.Fprint(stderr, "\nYou can pass the password in ROOKERY_PASSWORD, and an invitation link or code in ROOKERY_INVITE.\n")
	}
	fs.StringVar(&o.server, "server", "", "address of the server (default: the server last used, or "+defaultServer+")")
	fs.StringVar(&o.user, "user", "", "name of the account (default: the account last used)")
	fs.BoolVar(&o.register, "register", false, "create the account if it does not exist")
	fs.BoolVar(&o.changePassword, "change-password", false, "change the password and exit; all other devices are logged out and erase their chats")
	fs.StringVar(&o.state, "state", "", "directory that stores logins and chat history (default: $XDG_STATE_HOME/rookery/chat)")
	fs.StringVar(&o.passwordFile, "password-file", "", "file whose first line is the password")
	fs.StringVar(&o.tokenFile, "token-file", "", "file whose first line is the token of an already linked device")
	fs.StringVar(&o.issuerTokenFile, "issuer-token-file", "", "file whose first line is a token from the server's identity provider, used instead of a password")
	fs.BoolVar(&o.allowPlaintext, "allow-plaintext", false, "if this device has no encryption keys, allow it to send unencrypted messages in encrypted chats; the server can read those messages")
	fs.BoolVar(&o.noEncryption, "no-encryption", false, "do not generate end-to-end encryption keys; a device that already has keys continues to encrypt")
	fs.BoolVar(&o.line, "line", false, "use line mode (plain line-by-line input and output) instead of the full screen")
	fs.BoolVar(&o.stay, "stay", false, "in line mode, keep running after the input ends")
	fs.DurationVar(&o.wait, "wait", 30*time.Second, "in line mode, how long to wait for pending messages to be sent after the input ends")
	if err := fs.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return o, err
		}
		return o, fmt.Errorf("%w: %w", err, ErrUsage)
	}
	if fs.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q: %w", fs.Arg(0), ErrUsage)
	}
	if o.issuerTokenFile != "" && (o.tokenFile != "" || o.register || o.changePassword) {
		return o, fmt.Errorf("--issuer-token-file cannot be combined with --token-file, --register or --change-password: %w", ErrUsage)
	}
	var err error
	if o.state, err = plaintext.Path(o.state); err != nil {
		return o, fmt.Errorf("--state: %w: %w", err, ErrUsage)
	}
	if o.passwordFile != "" {
		p, err := readSecret(o.passwordFile)
		if err != nil {
			return o, err
		}
		if p != strings.TrimRightFunc(p, unicode.IsSpace) {
			fmt.Fprintln(stderr, "rookery: warning: the password in --password-file ends with white space, which counts as part of it")
		}
		o.password = p
	}
	return o, nil
}

// signsFor chooses the status signs: ASCII if the locale or the terminal's font has
// no others.
func signsFor(getenv func(string) string) screen.Signs {
	locale := ""
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if locale = getenv(name); locale != "" {
			break
		}
	}
	l := strings.ToLower(locale)
	if getenv("TERM") == "linux" || l != "" && !strings.Contains(l, "utf-8") && !strings.Contains(l, "utf8") {
		return screen.ASCII()
	}
	return screen.Ticks()
}
