package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/client/internal/core"
)

// A store belongs to one account: a server's id, a user's name, and the number of the account's first device.

var errOtherServer = &Error{Code: ErrUnauthenticated, Reason: ReasonOtherServer, Message: "the store's device is from another server"}

// checkPassword has the server check the password for a store that has a device. It returns what the
// machine must learn from the answer, or nil.
func (c *Client) checkPassword(ctx context.Context, m *core.Machine) (core.Input, error) {
	own, _ := m.SpareToken()
	switch in := c.requestToken(ctx, core.GetToken{Method: core.ByPassword, Device: own.Device, ServerID: own.ServerID}).(type) {
	case core.NoToken:
		if !in.Gone {
			return nil, in.Err
		}
	case core.Token:
		if own.Method == core.ByPassword { // the answer may have the device's first refresh token
			return in, nil
		}
		return nil, nil // after a restore, the token could be another device's of the same number
	}

	// The password is right, and the device is gone. The device's own means say why.
	why, refused := c.requestToken(ctx, own).(core.NoToken)
	if refused && why.Gone {
		return core.Gone{Lost: why.Lost}, nil
	}
	return nil, why.Err
}

// checkLostDevice asks whether the owner has since unlinked a device that the server had only lost. It returns the
// refusal that says so, or nil. After any other outcome the chats stay, and the next Open asks again.
func (c *Client) checkLostDevice(ctx context.Context, m *core.Machine) error {
	get, _ := m.LostDevice()
	return c.askIfUnlinked(ctx, get)
}

// checkUnlinkedSource returns the server's refusal if the device is unlinked, and otherwise nil. Call it after
// checkOwner fails: checkOwner needs a token from the token source, and a backend cannot get a token for an unlinked
// device.
func (c *Client) checkUnlinkedSource(ctx context.Context, m *core.Machine, failure error) error {
	if c.cfg.TokenSource == nil || errors.Is(failure, ErrOtherUser) {
		return nil
	}
	get, _ := m.SpareToken()
	return c.askIfUnlinked(ctx, get)
}

func (c *Client) askIfUnlinked(ctx context.Context, get core.GetToken) error {
	if why, isGone := c.askIfGone(ctx, get); isGone && !why.Lost {
		return why.Err
	}
	return nil
}

// askIfGone uses a refresh token, if get has one, because only its refusal tells a lost device from an unlinked one.
func (c *Client) askIfGone(ctx context.Context, get core.GetToken) (why core.NoToken, isGone bool) {
	if get.Refresh != "" {
		get.Method = core.ByRefresh
		why, _ = c.requestToken(ctx, get).(core.NoToken)
	}
	return why, why.Gone
}

// deviceList is the server's list of an account's devices.
type deviceList struct {
	Devices     []deviceRef `json:"devices"`
	FirstDevice uint32      `json:"firstDevice"` // lower numbers were those of the name's earlier owners
}

func (c *Client) listDevices(ctx context.Context, token string) (list deviceList, err error) {
	if err := c.rest.do(ctx, http.MethodGet, "/v1/devices", token, nil, &list); err != nil {
		return list, fmt.Errorf("check whose store this is: %w", err)
	}
	return list, nil
}

func isOtherServer(a, b string) bool { return a != "" && b != "" && a != b }

// emptyUnlessOwn empties a store whose last device was another account's: a deleted one of the same
// name, or one at another server. It returns the machine for the new device.
func (c *Client) emptyUnlessOwn(ctx context.Context, m *core.Machine, linked core.Token) (*core.Machine, error) {
	if !m.HadDevice() {
		return m, nil
	}
	last, _ := m.SpareToken()
	list, err := c.listDevices(ctx, linked.Token)
	if err != nil {
		return nil, err
	}
	former := cmp.Or(last.Former, linked.Device-1) // releases up to 0.8 did not note the number
	if former >= list.FirstDevice && !isOtherServer(last.ServerID, linked.ServerID) {
		return m, nil
	}

	c.log().Warn("the store was another account's, and is emptied", "unsent", m.Status().Unsent)
	if err := c.empty(ctx, Record(m.Remainder())); err != nil {
		return nil, err
	}
	m, _, err = c.load(ctx)
	return m, err
}

// checkSource asks the server whose token a TokenSource has given. A hello with another account's
// token would ack that account's messages, and send this store's.
func (c *Client) checkSource(ctx context.Context, last core.GetToken, token string) core.Input {
	var t tokenAnswer
	var err error = ErrUnauthenticated
	if isJWT(token) {
		err = c.rest.do(ctx, http.MethodPost, pathTokens, token, nil, &t)
	}
	switch {
	case errors.Is(err, ErrUnauthenticated):
		if why, isGone := c.askIfGone(ctx, last); isGone {
			return why
		}
		return core.Token{Token: token} // the connection reports the refusal
	case err != nil:
		return noToken(last.Method, err)
	}

	owner, moved := c.Status().Self.User, isOtherServer(last.ServerID, t.ServerID)
	former := cmp.Or(last.Device, last.Former)
	switch {
	case owner != "" && owner != t.User:
		return noToken(last.Method, fmt.Errorf("%w: %w", ErrUnauthenticated, otherUser(owner)))
	case moved && last.Device != 0:
		return noToken(last.Method, errOtherServer)
	case !moved && (former == 0 || former == t.Device):
		return core.Token{Token: token, ServerID: t.ServerID}
	}

	list, err := c.listDevices(ctx, token)
	switch {
	case err != nil:
		return noToken(last.Method, err)
	case moved || former < list.FirstDevice:
		return core.NoToken{Method: last.Method, Gone: true, Taken: true, Err: errors.New("the store was another account's; open it again")}
	case c.cipher != nil && slices.Contains(list.Devices, deviceRef{Device: last.Device}):
		message := fmt.Sprintf("the token is of device %d, and the store has the keys of device %d, which is still linked", t.Device, last.Device)
		return core.NoToken{Method: last.Method, Refused: true, Err: &Error{Code: ErrFailedPrecondition, Reason: ReasonHasDevice, Message: message}}
	}
	return core.Token{Token: token, ServerID: t.ServerID}
}
