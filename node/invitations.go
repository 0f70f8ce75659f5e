package node

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/conns"
	"github.com/rookery-im/rookery/transport/directory"
)

// signUpRoute is the web app's sign-up page. The invitation code is appended to this URL fragment. Browsers do not send
// fragments, so a proxy never sees the code in the URL.
const signUpRoute = "#/register/"

var codeInLink = regexp.MustCompile(`.*` + signUpRoute + `(\w+)`)

// firstInviteLife is how long the invitation for the first account is valid. It is short, because the link is printed
// at startup, and a service manager may store that output.
const firstInviteLife = time.Hour

// invites creates the cluster's invitations, and checks them for the REST API.
type invites struct {
	cluster *agent.Client
	agent   *agent.Agent
	users   *directory.Directory
	servers *servers
}

type invitation struct {
	agent.Invite
	Link string `json:"link"`
	// Warning says why the invitation cannot be used at present.
	Warning string `json:"warning,omitempty"`
}

func (i invites) create(ctx context.Context, life time.Duration, first bool) (invitation, error) {
	made, err := i.cluster.CreateInvite(ctx, life, first)
	return invitation{Invite: made, Link: i.siteURL() + "/" + signUpRoute + made.Code}, err
}

// siteURL returns the web app's address at this node, or at a gateway if this node is not a gateway.
func (i invites) siteURL() string {
	socket := i.servers.clientURL(i.agent.Host())
	if v := i.agent.View(); v != nil && !i.servers.cfg.IsGateway() {
		if at := slices.IndexFunc(v.Members, takesClients); at >= 0 {
			socket = v.Members[at].Clients
		}
	}
	return conns.SiteURL(socket)
}

// InviteFirstUser returns a link for registering the first account. The link is valid for an
// hour, and only while the cluster has no account. InviteFirstUser returns "" if an account
// exists, or if this node does not use registration by invitation. Retry the call after an error.
func (n *Node) InviteFirstUser(ctx context.Context) (link string, err error) {
	if !n.live.IsConfirmed() {
		return "", errors.New("node: the cluster has not provided the registration setting yet")
	}
	if !n.cfg.IsGateway() || n.Registration() != string(api.Invite) {
		return "", nil
	}
	if exists, err := n.invites.hasOtherUser(ctx, ""); exists || err != nil {
		return "", err
	}

	made, err := n.invites.create(ctx, firstInviteLife, true)
	if err != nil {
		return "", err
	}
	return made.Link, nil
}

func (i invites) hasOtherUser(ctx context.Context, user string) (bool, error) {
	found, _, f := i.users.List(ctx, "", 2)
	if f != nil {
		return false, fmt.Errorf("list the accounts: %s", f.GetMessage())
	}
	return slices.ContainsFunc(found, func(u *nodepb.UserSummary) bool { return u.GetUser() != user }), nil
}

// Check implements api.Invites. The text is an invitation code, or contains an invitation link.
func (i invites) Check(ctx context.Context, text, user string) error {
	code := inviteCode(text)
	if err := i.cluster.CheckInvite(ctx, code, user); err != nil || !control.IsFirstInvite(code) {
		return inviteError(err)
	}

	isLate, err := i.hasOtherUser(ctx, user) // ignores user's own account, because the first user may be retrying
	if isLate {
		return fmt.Errorf("%w: the first account exists", api.ErrInvite)
	}
	return err
}

func (i invites) Redeem(ctx context.Context, text, user string) error {
	return inviteError(i.cluster.RedeemInvite(ctx, inviteCode(text), user))
}

func inviteCode(text string) string {
	if match := codeInLink.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return text
}

func inviteError(err error) error {
	if errors.Is(err, control.ErrInvite) {
		return fmt.Errorf("%w: %w", api.ErrInvite, err)
	}
	return err
}
