package chat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/version"
)

// loginFlow opens an account, and prompts for whatever is missing.
type loginFlow struct {
	console  *console
	state    state
	given    options
	password string // given, or asked for
	invite   string
}

// requestTimeout limits one request to the server.
const requestTimeout = 20 * time.Second

// errNoPassword is returned when there is no terminal to prompt on.
var errNoPassword = errors.New("a password is needed: set ROOKERY_PASSWORD or give --password-file")

var errNoIssuerToken = errors.New("this server uses an identity provider in place of passwords: pass a token from the provider with --issuer-token-file")

// enter opens the account's client, and registers or logs in if needed. If the last
// account is open in another terminal, it offers to use another.
func (d *loginFlow) enter(ctx context.Context) (account, *client.Client, error) {
	a, err := d.choose(ctx)
	for {
		if err != nil {
			return a, nil, err
		}
		sdk, opening := d.openKnown(ctx, a)
		if opening == nil {
			return a, sdk, nil
		}
		if !errors.Is(opening, client.ErrStoreLocked) || d.given.user != "" || !d.console.interactive() {
			return a, nil, opening
		}
		d.say("%s is open in another terminal already. You can log in as another user here.\n", a.User)
		d.password = d.given.password
		a, err = d.welcome(ctx, a.Server)
	}
}

// openKnown opens the client and makes the account a known one.
func (d *loginFlow) openKnown(ctx context.Context, a account) (*client.Client, error) {
	if err := os.MkdirAll(a.dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the account's directory: %w", err)
	}
	sdk, err := d.open(ctx, a)
	if err != nil {
		return nil, err
	}
	status := sdk.Status()
	if err := a.eraseEndedHistory(status); err != nil {
		return nil, errors.Join(err, sdk.Close())
	}
	a.Erasures = status.Erasures
	if err := d.state.remember(a); err != nil {
		return nil, errors.Join(err, sdk.Close())
	}
	return sdk, nil
}

// choose picks the server and user from the flags, the last run or a prompt.
func (d *loginFlow) choose(ctx context.Context) (account, error) {
	last, err := d.state.last()
	if err != nil {
		return account{}, err
	}
	server := d.given.server
	if server == "" {
		server = last.Server
	}
	if server == "" {
		server = defaultServer
	}
	if server, err = serverURL(server); err != nil {
		return account{}, err
	}
	user := d.given.user
	if user == "" && server == last.Server && !d.given.register {
		user = last.User
	}
	if user != "" {
		if err := talk.CheckUser(user); err != nil {
			return account{}, err
		}
		a := d.state.account(server, user)
		if a.known() || d.password != "" || d.given.anyTokenFile() != "" || !d.console.interactive() {
			return a, d.registerQuietly(ctx, a)
		}
		return a, d.introduce(ctx, a, false) // --user usually names an existing account
	}
	if !d.console.interactive() {
		return account{}, errors.New("a user name is needed: give --user NAME")
	}
	return d.welcome(ctx, server)
}

// registerQuietly handles --register without prompts. If the name exists, the caller
// logs in with it.
func (d *loginFlow) registerQuietly(ctx context.Context, a account) error {
	if !d.given.register || a.known() {
		return nil
	}
	if d.password == "" {
		return errNoPassword
	}
	err := d.register(ctx, a, a.User)
	if errors.Is(err, client.ErrAlreadyExists) {
		return nil
	}
	return err
}

// welcome prompts for a name on the first run.
func (d *loginFlow) welcome(ctx context.Context, server string) (account, error) {
	d.say("Rookery chat, on %s\n\nNew here? Pick a name, such as alice or +4915112345678.\nBeen here before? Give yours.", server)
	taken := map[string]bool{}
	for {
		name, err := d.console.ask(ctx, "Name", "")
		if err != nil {
			return account{}, err
		}
		name = strings.TrimPrefix(name, "@")
		if err := talk.CheckUser(name); err != nil {
			d.say("That does not work: %v.", err)
			continue
		}
		a := d.state.account(server, name)
		if a.known() || d.given.issuerTokenFile != "" {
			return a, nil
		}
		err = d.introduce(ctx, a, !taken[name])
		if errors.Is(err, client.ErrAlreadyExists) {
			taken[name] = true
			d.say("The name %s is taken. Pick another.\nOr, if it is yours, give it again and say that it is not new.", name)
			continue
		}
		return a, err
	}
}

// introduce registers a name, if it is new. likelyNew is the question's default.
func (d *loginFlow) introduce(ctx context.Context, a account, likelyNew bool) error {
	isNew := d.given.register
	if !isNew {
		var err error
		if isNew, err = d.console.yes(ctx, "Is "+a.User+" new on this server?", likelyNew); err != nil {
			return err
		}
	}
	if !isNew {
		return nil
	}
	shown, err := d.console.ask(ctx, "What should others call you?", a.User)
	if err != nil {
		return err
	}
	if d.password == "" {
		if d.password, err = d.newPassword(ctx); err != nil {
			return err
		}
	}
	err = d.register(ctx, a, shown)
	var server *client.Error
	for errors.As(err, &server) && server.Reason == client.ReasonInviteRequired {
		d.say("%s", map[bool]string{true: "Registration on this server is by invitation.", false: "That invitation does not work."}[d.invite == ""])
		if d.invite, err = d.console.ask(ctx, "Invitation link or code", ""); err != nil {
			return err
		}
		if d.invite == "" {
			return errors.New("this server requires an invitation: ask its operator for one")
		}
		err = d.register(ctx, a, shown)
	}
	if err == nil {
		d.say("Welcome, %s.", plain.Name(shown))
	} else if errors.Is(err, client.ErrAlreadyExists) {
		d.password = d.given.password
	}
	return err
}

func (d *loginFlow) newPassword(ctx context.Context) (string, error) {
	for {
		first, err := d.console.secret(ctx, "Choose a password (8 characters or more)")
		if err != nil {
			return "", err
		}
		if len(first) < 8 {
			d.say("That is too short.")
			continue
		}
		second, err := d.console.secret(ctx, "Once more")
		if err != nil {
			return "", err
		}
		if first == second {
			return first, nil
		}
		d.say("The passwords do not match.")
	}
}

// register makes the account.
func (d *loginFlow) register(ctx context.Context, a account, shown string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := client.Register(ctx, client.Config{URL: a.Server, User: a.User, Password: d.password, Invite: d.invite}, shown)
	var server *client.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &server) && server.Reason == client.ReasonRegistrationClosed:
		return errors.New("this server does not accept new accounts: ask its operator, or log in to an existing one with --user NAME")
	case errors.As(err, &server) && server.Reason == client.ReasonOutsideIssuer:
		return errNoIssuerToken
	case errors.Is(err, client.ErrAlreadyExists):
		return fmt.Errorf("the name %s is taken: %w", a.User, err)
	case errors.As(err, &server):
		return &loginError{"register " + a.User + ": " + explain(err), err}
	default:
		return unreachable(a, err)
	}
}

// unreachable names the server that did not answer, and what to try.
func unreachable(a account, err error) error {
	return &loginError{fmt.Sprintf("cannot reach %s: %s. Check the address (--server), or start a local node with `rookery serve`", a.Server, explain(err)), err}
}

// loginError is a message for the user that wraps its cause.
type loginError struct {
	message string
	cause   error
}

func (e *loginError) Error() string { return e.message }
func (e *loginError) Unwrap() error { return e.cause }

// open opens the client. It prompts for the password if the device has no token or
// an expired one.
func (d *loginFlow) open(ctx context.Context, a account) (*client.Client, error) {
	if d.password == "" && d.given.anyTokenFile() == "" && !a.known() {
		if err := d.askPassword(ctx, a); err != nil {
			return nil, err
		}
	}
	mayRegister := d.given.register && a.known() && d.password != "" // choose has registered an unknown account
	for refused, linkAnew := 0, false; ; {
		sdk, err := d.openOnce(ctx, a)
		if mayRegister && errors.Is(err, client.ErrUnauthenticated) { // the name may have been deleted
			mayRegister = false
			if refusal := d.register(ctx, a, a.User); refusal == nil {
				continue
			} else if !errors.Is(refusal, client.ErrAlreadyExists) {
				return nil, refusal
			}
		}
		if err == nil {
			err = awaitLogin(ctx, d.loginTimeout(), sdk.Status)
			if err == nil {
				return sdk, nil
			}
			if closing := errors.Join(a.eraseEndedHistory(sdk.Status()), sdk.Close()); closing != nil {
				return nil, errors.Join(err, closing)
			}
		}
		again := errors.Is(err, client.ErrUnauthenticated) || errors.Is(err, client.ErrUnlinked)
		var server *client.Error
		switch {
		case isBan(err):
			return nil, &loginError{"The operator of this server has banned " + a.User + banEnd(err) + ".", err}
		case errors.As(err, &server) && server.Reason == client.ReasonOtherServer:
			if err := d.abandonDevice(ctx, a, err); err != nil {
				return nil, err
			}
		case errors.Is(err, client.ErrUnlinked) && (d.password != "" || d.given.issuerTokenFile != "") && !linkAnew:
			linkAnew = true // the store knows now that its device is gone, and the password links another
		case errors.As(err, &server) && server.Reason == client.ReasonOutsideIssuer:
			return nil, errNoIssuerToken
		case errors.As(err, new(*loginError)):
			return nil, err
		case (again || errors.Is(err, client.ErrPermissionDenied)) && d.given.anyTokenFile() != "":
			return nil, &loginError{"the token in " + d.given.anyTokenFile() + " is not accepted, or not " + a.User + "'s", err}
		case again && d.console.interactive() && d.given.password == "":
			d.say("%s", whyAgain(err, d.password != ""))
			if d.password != "" {
				refused++
			}
			if refused == 2 { // the name may be new after all, or the server may have been set up anew
				d.password = ""
				if err := d.introduce(ctx, a, a.known()); err != nil && !errors.Is(err, client.ErrAlreadyExists) {
					return nil, err
				} else if err != nil {
					d.say("The name %s already exists.", a.User)
				}
				if d.password != "" {
					continue
				}
			}
			if err := d.askPassword(ctx, a); err != nil {
				return nil, err
			}
		case again:
			return nil, &loginError{whyAgain(err, d.password != ""), err}
		case errors.Is(err, client.ErrStoreLocked):
			return nil, &loginError{a.User + " is open in another rookery chat here; close that one, or give another --state", err}
		case errors.As(err, &server):
			return nil, &loginError{"open " + a.User + ": " + explain(err), err}
		case errors.Is(err, client.ErrStore), errors.Is(err, client.ErrStoreDamaged), errors.Is(err, client.ErrOtherUser), errors.Is(err, errDeclined), ctx.Err() != nil:
			return nil, fmt.Errorf("open %s: %w", a.User, err)
		default:
			return nil, unreachable(a, err)
		}
	}
}

func whyAgain(err error, tried bool) string {
	switch {
	case tried && !errors.Is(err, client.ErrUnlinked):
		return "There is no such name with that password."
	default:
		return "The login has expired, or this device was unlinked. Log in again with your password."
	}
}

func (d *loginFlow) askPassword(ctx context.Context, a account) (err error) {
	if !d.console.interactive() {
		return errNoPassword
	}
	d.password, err = d.console.secret(ctx, "Password of "+a.User)
	return err
}

// openOnce makes one attempt to open the client.
func (d *loginFlow) openOnce(ctx context.Context, a account) (*client.Client, error) {
	host, err := os.Hostname()
	if err != nil {
		host = "a terminal"
	}
	cfg := client.Config{
		URL: a.Server, User: a.User, Password: d.password, DeviceName: "chat on " + host,
		Encrypt: !d.given.noEncryption, AllowPlaintext: d.given.allowPlaintext, ClientName: "rookery-chat/" + version.Number(),
	}
	if path := d.given.tokenFile; path != "" {
		// Read the file each time, because another program replaces the token before
		// it expires.
		cfg.Password, cfg.TokenSource = "", func(context.Context) (string, error) { return readSecret(path) }
	}
	if path := d.given.issuerTokenFile; path != "" {
		cfg.IssuerToken = func(context.Context) (string, error) {
			token, err := readSecret(path)
			if err != nil {
				return "", &loginError{"--issuer-token-file: " + err.Error(), err}
			}
			return token, nil
		}
	}
	sdk, err := d.openReplacing(ctx, a, cfg)
	if isOutage(err) && a.known() && cfg.Password != "" && cfg.Password == d.given.password {
		// The server cannot check a script's password now. A known account needs none, and starts offline.
		cfg.Password = ""
		if offline, again := d.openReplacing(ctx, a, cfg); again == nil {
			return offline, nil
		}
	}
	return sdk, err
}

// isOutage reports whether a call has failed without a final answer of the server.
func isOutage(err error) bool {
	if server, ok := errors.AsType[*client.Error](err); ok {
		return server.Retryable
	}
	return err != nil
}

// loginTimeout is short, unless the user has just typed a password that may be wrong.
func (d *loginFlow) loginTimeout() time.Duration {
	if d.password != d.given.password {
		return requestTimeout
	}
	return 4 * time.Second
}

// awaitLogin waits to learn whether the token is valid, so that any prompt
// comes before the full screen. It does not wait if the client is offline.
func awaitLogin(ctx context.Context, timeout time.Duration, status func() client.Status) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		switch s := status(); s.State {
		case client.StateOnline:
			return nil
		case client.StateWaiting:
			// The client also passes through this state, without a delay, after a refused token.
			var answer *client.Error
			if time.Until(s.RetryAt) > 0 && !errors.As(s.Err, &answer) {
				return nil
			}
		case client.StateStopped:
			return s.Err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// say prints a message before the chat starts.
func (d *loginFlow) say(format string, args ...any) {
	fmt.Fprintf(d.console.stderr, format+"\n", args...)
}
