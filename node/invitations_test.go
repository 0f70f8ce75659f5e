package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func expectRegistration(t *testing.T, n *Node, want int, user, invitation string) {
	t.Helper()
	expectAnswer(t, n, want, "POST /v1/users", "", fmt.Sprintf(`{"user":%q,"password":"correct horse","invite":%q}`, user, invitation))
}

func firstLink(t *testing.T, n *Node) (link string) {
	t.Helper()
	waittest.For(t, "the node knows whether accounts exist", func() (err error) {
		link, err = n.InviteFirstUser(t.Context())
		return err
	})
	return link
}

// A proxy can make any request look local, so even a node that listens on a loopback address requires an invitation.
func TestStrangersNeedAnInvitation(t *testing.T) {
	t.Parallel()
	n := startReady(t, nil)
	defer (&testCluster{t: t}).end(n)

	expectRegistration(t, n, http.StatusForbidden, "alice", "")
	expectRegistration(t, n, http.StatusCreated, "alice", askOperator(t, n, "/v1/invites", "code"))

	link := askOperator(t, n, "/v1/invites", "link")
	if !strings.HasPrefix(link, "http://"+n.Addr()+"/#/register/") {
		t.Errorf("the link is %s", link)
	}
	expectRegistration(t, n, http.StatusCreated, "bob", "Join us at "+link+".")
	expectRegistration(t, n, http.StatusForbidden, "carol", link)
}

// Until an account exists, the node prints an invitation link at every start, and a service manager may store them all.
// Creating the first account must invalidate every link.
func TestTheFirstAccountEndsThePrintedLinks(t *testing.T) {
	t.Parallel()
	n := startReady(t, func(c *Config) { c.PublicURL = "wss://example.org/chat/v1/ws" })
	defer (&testCluster{t: t}).end(n)
	used, other := firstLink(t, n), firstLink(t, n)
	code, found := strings.CutPrefix(other, "https://example.org/chat/#/register/")
	if !found {
		t.Fatalf("the link is %s", other)
	}

	expectRegistration(t, n, http.StatusCreated, "alice", used)
	expectRegistration(t, n, http.StatusConflict, "alice", used)
	for _, late := range []string{used, other, " " + strings.ToLower(code), strings.TrimPrefix(code, "1ST")} {
		expectRegistration(t, n, http.StatusForbidden, "bob", late)
	}
	if link := firstLink(t, n); link != "" {
		t.Errorf("a server with an account offers %s", link)
	}
}

// A link would be useless where people do not register by invitation.
func TestNoFirstLinkInOtherModes(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"open", "closed"} {
		n := startReady(t, func(c *Config) { c.Registration = mode })
		if link := firstLink(t, n); link != "" {
			t.Errorf("with registration %s, the node offers %s", mode, link)
		}
		(&testCluster{t: t}).end(n)
	}
}
