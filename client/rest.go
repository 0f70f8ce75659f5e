package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

const (
	restTimeout = 15 * time.Second // one call; the server answers within 5 s
	restBody    = 32 << 20         // bytes of an answer; a page of conversations has a message for each
)

// Paths that repeatable treats specially. pathPassword is relative to the user's
// path.
const (
	pathTokens   = "/v1/tokens"
	pathPassword = "/password"
)

// rest makes REST calls.
type rest struct {
	http  *http.Client
	nodes *nodes
}

// proxyFailure is a proxy's answer for a server that it cannot reach.
type proxyFailure struct{ error }

// problem is an error as the server sends it.
type problem struct {
	Detail       string      `json:"detail"`
	Code         Code        `json:"code"`
	Reason       string      `json:"reason"`
	Retryable    bool        `json:"retryable"`
	RetryAfterMs uint32      `json:"retryAfterMs"`
	Missing      []deviceRef `json:"missing"`
	Extra        []deviceRef `json:"extra"`
}

type deviceRef struct {
	User   string `json:"user"`
	Device uint32 `json:"device"`
}

// keyed is a request body with an Idempotency-Key, which makes its call repeatable.
type keyed struct {
	key  string
	body any
}

// do makes one call, at another node where one does not answer. in and out may be nil.
func (r *rest) do(ctx context.Context, method, path, token string, in, out any) error {
	header := http.Header{}
	if token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	k, hasKey := in.(keyed)
	if hasKey {
		in = k.body
		header.Set("Idempotency-Key", k.key)
	}
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return fmt.Errorf("encode: %w", err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, restTimeout)
	defer cancel()
	return r.nodes.each(ctx, hasKey || repeatable(method, path), func(ctx context.Context, b base) error {
		return r.at(ctx, b, method, path, header, body, out)
	})
}

// at makes a call at one node.
func (r *rest) at(ctx context.Context, b base, method, path string, header http.Header, in []byte, out any) error {
	req, err := http.NewRequestWithContext(ctx, method, b.rest(path), bytes.NewReader(in))
	if err != nil {
		return err
	}
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	maps.Copy(req.Header, header)
	resp, err := r.http.Do(req)
	if err != nil {
		return noAnswer{err}
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, restBody))
	if err != nil {
		return noAnswer{fmt.Errorf("read the response: %w", err)}
	}
	if resp.StatusCode >= 300 {
		return problemOf(resp, data)
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if d, ok := out.(dated); ok {
		server, err := http.ParseTime(resp.Header.Get("Date"))
		if err != nil {
			server = time.Now()
		}
		d.at(server)
	}
	return nil
}

// problemOf decodes an error response, which may come from a proxy instead of the
// server.
func problemOf(resp *http.Response, data []byte) error {
	var p problem
	if err := json.Unmarshal(data, &p); err != nil || p.Code == "" {
		unexpected := fmt.Errorf("a proxy or another program in front of Rookery answered %s", resp.Status)
		if resp.Request != nil && resp.Request.Method == http.MethodHead { // the server's own answer has no body either
			unexpected = fmt.Errorf("the server or a proxy answered %s", resp.Status)
		}
		if resp.StatusCode >= http.StatusInternalServerError {
			return proxyFailure{unexpected}
		}
		return unexpected
	}
	e := &Error{Code: p.Code, Reason: p.Reason, Message: p.Detail, Retryable: p.Retryable, RetryAfter: time.Duration(p.RetryAfterMs) * time.Millisecond}
	for _, d := range p.Missing {
		e.Missing = append(e.Missing, Device(d))
	}
	for _, d := range p.Extra {
		e.Extra = append(e.Extra, Device(d))
	}
	return e
}

// listNodes fetches the node list for the core, without the URLs that this client
// may not use. A failure is harmless.
func (c *Client) listNodes(e core.ListNodes) {
	at := c.url
	if e.Alternate != "" {
		var err error
		if at, err = parseBase(e.Alternate); err != nil {
			return // cannot happen: the URL was dialled
		}
	}
	var answer struct {
		Nodes []core.Endpoint `json:"nodes"`
	}
	defer c.takeTurn()()
	ctx, cancel := context.WithTimeout(c.ctx, restTimeout)
	defer cancel()
	if err := c.rest.at(ctx, at, http.MethodGet, "/v1/nodes", nil, nil, &answer); err != nil {
		c.log().Debug("cannot list the cluster's nodes", "err", err)
		return
	}
	in := core.Nodes{Configured: c.url.webSocket(), Endpoints: slices.DeleteFunc(answer.Nodes, func(p core.Endpoint) bool {
		_, err := c.url.alternate(p.URL)
		return err != nil
	})}
	urls := make([]string, len(in.Endpoints))
	for i, p := range in.Endpoints {
		urls[i] = p.URL
	}
	c.rest.nodes.learn(urls)
	select {
	case c.results <- in:
	case <-c.done:
	}
}

// Register creates an account. It uses cfg's URL, User, Password, Invite and
// HTTPClient; name is the display name. It returns ErrAlreadyExists if the user
// exists.
func Register(ctx context.Context, cfg Config, name string) error {
	own := cfg.HTTPClient == nil
	cfg = cfg.withDefaults()
	if own {
		defer cfg.HTTPClient.CloseIdleConnections()
	}
	u, err := cfg.validate()
	if err != nil {
		return fmt.Errorf("client: register: %w", err)
	}
	in := map[string]any{"user": cfg.User, "name": name, "password": cfg.Password}
	if cfg.Invite != "" {
		in["invite"] = cfg.Invite
	}
	if err := (&rest{http: cfg.HTTPClient, nodes: newNodes(u)}).do(ctx, http.MethodPost, "/v1/users", "", in, nil); err != nil {
		return fmt.Errorf("client: register: %w", err)
	}
	return nil
}

// call makes a call as this device.
func (c *Client) call(ctx context.Context, what, method, path string, in, out any) error {
	err := c.withToken(ctx, func(token string) error { return c.rest.do(ctx, method, path, token, in, out) })
	if err != nil {
		return fmt.Errorf("client: %s: %w", what, err)
	}
	return nil
}

// withToken makes an attempt with this device's token, and another with a new token if the first has expired.
func (c *Client) withToken(ctx context.Context, attempt func(token string) error) error {
	token, err := c.bearer(ctx, "")
	if err == nil {
		err = attempt(token)
	}
	if tokenExpired(err) {
		if token, err = c.bearer(ctx, token); err == nil {
			err = attempt(token)
		}
	}
	return err
}

// segment escapes a user id for a path. An id of only dots would mean a parent
// directory.
func segment(user string) string {
	if strings.Trim(user, ".") == "" {
		return "user:" + user
	}
	return url.PathEscape(user)
}

// user returns the user's id. With a TokenSource and no User, it waits for the first welcome.
func (c *Client) user(ctx context.Context) (string, error) {
	select {
	case <-c.identified:
	case <-ctx.Done():
		return "", ctx.Err()
	case <-time.After(restTimeout):
		return "", ErrOffline
	}
	if user := c.Status().Self.User; user != "" {
		return user, nil
	}
	return "", c.stopErr()
}

// callOwn makes a call on a path below the user's own.
func (c *Client) callOwn(ctx context.Context, what, method, path string, in, out any) error {
	user, err := c.user(ctx)
	if err != nil {
		return wrap(what, err)
	}
	return c.call(ctx, what, method, "/v1/users/"+segment(user)+path, in, out)
}

// Devices lists the user's devices.
func (c *Client) Devices(ctx context.Context) ([]DeviceInfo, error) {
	var out struct {
		Devices []struct {
			Device   uint32    `json:"device"`
			Name     string    `json:"name"`
			LinkedAt time.Time `json:"linkedAt"`
			Current  bool      `json:"current"`
		} `json:"devices"`
	}
	if err := c.call(ctx, "devices", http.MethodGet, "/v1/devices", nil, &out); err != nil {
		return nil, err
	}
	list := make([]DeviceInfo, len(out.Devices))
	for i, d := range out.Devices {
		list[i] = DeviceInfo(d)
	}
	return list, nil
}

// Unlink removes one of the user's devices, and ends its tokens and sessions at
// once. For the client's own device, it calls Logout.
func (c *Client) Unlink(ctx context.Context, device uint32) error {
	if device != 0 && device == c.Status().Self.Device {
		return c.Logout(ctx, LogoutOptions{})
	}
	return c.call(ctx, "unlink", http.MethodDelete, devicePath(device), nil, nil)
}

func devicePath(device uint32) string { return "/v1/devices/" + strconv.FormatUint(uint64(device), 10) }

// Privacy says who may see or do something, such as see when a user was last online.
type Privacy string

// The choices. Contacts are those with whom there is a conversation both ways.
const (
	Everyone Privacy = "EVERYONE"
	Contacts Privacy = "CONTACTS"
	Nobody   Privacy = "NOBODY"
)

// Profile is the visible part of a user's account.
type Profile struct {
	User, Name, Picture, About string
	Online                     bool
	// LastSeen is zero where it is not shown.
	LastSeen time.Time
	// LastSeenFor and WhoMayAdd, to a group, are set only in the user's own profile.
	LastSeenFor, WhoMayAdd Privacy
	// Bot and Data are set by the backend.
	Bot  bool
	Data Data
	// ReadReceiptsFor is set only in the user's own profile, and only if the server offers the setting.
	ReadReceiptsFor Privacy
}

// ProfileChange lists changes to the user's own profile; nil fields stay as they
// are.
type ProfileChange struct {
	Name, Picture, About *string
	LastSeenFor          *Privacy
	WhoMayAdd            *Privacy
	// ReadReceiptsFor is Everyone or Nobody. With Nobody, senders in direct conversations learn no
	// more than "delivered", and views of status posts are not recorded. Groups are not affected.
	ReadReceiptsFor *Privacy
}

type profileAnswer struct {
	User     string    `json:"user"`
	Name     string    `json:"name"`
	Picture  string    `json:"picture"`
	About    string    `json:"about"`
	Online   bool      `json:"online"`
	LastSeen time.Time `json:"lastSeen"`
	Bot      bool      `json:"bot"`
	Data     Data      `json:"data"`
	Privacy  struct {
		LastSeen     Privacy `json:"lastSeen"`
		Groups       Privacy `json:"groups"`
		ReadReceipts Privacy `json:"readReceipts"`
	} `json:"privacy"`
}

func (p profileAnswer) profile() Profile {
	return Profile{
		User: p.User, Name: p.Name, Picture: p.Picture, About: p.About, Online: p.Online, LastSeen: p.LastSeen, Bot: p.Bot, Data: p.Data,
		LastSeenFor: p.Privacy.LastSeen, WhoMayAdd: p.Privacy.Groups, ReadReceiptsFor: p.Privacy.ReadReceipts,
	}
}

// Profile returns a user's profile, or ErrNotFound if the user does not exist or is
// hidden.
func (c *Client) Profile(ctx context.Context, user string) (Profile, error) {
	var p profileAnswer
	err := c.call(ctx, "profile", http.MethodGet, "/v1/users/"+segment(user), nil, &p)
	return p.profile(), err
}

// UpdateProfile changes the user's own profile and returns it.
func (c *Client) UpdateProfile(ctx context.Context, change ProfileChange) (Profile, error) {
	in := map[string]any{}
	for name, value := range map[string]*string{"name": change.Name, "picture": change.Picture, "about": change.About} {
		if value != nil {
			in[name] = *value
		}
	}
	privacy := map[string]Privacy{}
	for name, value := range map[string]*Privacy{"lastSeen": change.LastSeenFor, "groups": change.WhoMayAdd, "readReceipts": change.ReadReceiptsFor} {
		if value != nil {
			privacy[name], in["privacy"] = *value, privacy
		}
	}
	var p profileAnswer
	err := c.callOwn(ctx, "update profile", http.MethodPatch, "", in, &p)
	return p.profile(), err
}

// Block hides this user from another user, and drops that user's messages.
func (c *Client) Block(ctx context.Context, user string) error {
	return c.callOwn(ctx, "block", http.MethodPut, "/blocks/"+segment(user), nil, nil)
}

// Unblock ends a block.
func (c *Client) Unblock(ctx context.Context, user string) error {
	return c.callOwn(ctx, "unblock", http.MethodDelete, "/blocks/"+segment(user), nil, nil)
}

// ChangePassword replaces the password; devices stay linked. A wrong old one
// is ErrPermissionDenied with ReasonWrongPassword.
func (c *Client) ChangePassword(ctx context.Context, old, replacement string) error {
	return c.callOwn(ctx, "change password", http.MethodPut, pathPassword, map[string]any{"old": old, "new": replacement}, nil)
}

// DeleteAccount removes the user with all devices and what waits for them.
// The client stops.
func (c *Client) DeleteAccount(ctx context.Context, password string) error {
	return c.callOwn(ctx, "delete account", http.MethodDelete, "", map[string]any{"password": password}, nil)
}
