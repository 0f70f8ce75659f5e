package admin

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/user"
	"slices"
	"strconv"
	"time"
)

// RefuseOtherUsers protects an admin address that has no token from the machine's other users. It admits
// root, the node's user and the members of that user's own group. Probes and metrics stay open, and
// requests from other machines pass, because only an address that was opened to them gets any.
//
// The node must listen on bound already. The error means that this system cannot tell who has connected.
func RefuseOtherUsers(next http.Handler, bound net.Addr) (http.Handler, error) {
	if _, isTCP := bound.(*net.TCPAddr); !isTCP {
		return next, nil // Listen lets only its owner use a Unix socket
	}
	if err := trySocketOwner(bound); err != nil {
		return nil, err
	}

	admitted := operators{uid: os.Geteuid(), group: ownGroup()}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isMonitoring(r) {
			if err := admitted.check(r); err != nil {
				refuse(w, r, http.StatusForbidden, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	}), nil
}

// trySocketOwner looks up a connection of the node's own. Without that trial, a kernel that lacks the
// lookup would lock out root too.
func trySocketOwner(bound net.Addr) error {
	c, err := net.DialTimeout("tcp", bound.String(), 5*time.Second)
	if err != nil {
		return err
	}
	_, err = socketOwner(addrPort(c.LocalAddr().String()), addrPort(c.RemoteAddr().String()))
	return errors.Join(err, c.Close())
}

// addrPort parses the address of a TCP socket.
func addrPort(text string) netip.AddrPort {
	a, _ := netip.ParseAddrPort(text) // no socket has the zero address, so its request is refused
	return a
}

// operators are the users of this machine who may use the admin address, besides root.
type operators struct {
	uid   int
	group *user.Group // may be nil
}

// ownGroup returns the node's group if that has the name of the node's user, as "rookery" has. A shared
// group, such as "users" or "nogroup", would admit everybody. Some systems put service accounts into root's.
func ownGroup() *user.Group {
	self, userErr := user.LookupId(strconv.Itoa(os.Geteuid()))
	group, groupErr := user.LookupGroupId(strconv.Itoa(os.Getegid()))
	if userErr != nil || groupErr != nil || group.Name != self.Username || group.Gid == "0" {
		return nil
	}
	return group
}

// check returns why a request is refused, or nil.
func (o operators) check(r *http.Request) error {
	client, server := addrPort(r.RemoteAddr), addrPort(fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
	if from, to := client.Addr(), server.Addr(); from != to && !from.IsLoopback() && !to.IsLoopback() {
		return nil // another machine
	}

	uid, err := socketOwner(client, server)
	if err != nil {
		return fmt.Errorf("cannot tell which user of this machine has connected (%w); give the node and `rookery ctl` an --admin-token-file", err)
	}
	if uid == 0 || uid == o.uid || o.hasInGroup(uid) {
		return nil
	}

	remedy := "give the node and `rookery ctl` an --admin-token-file"
	if o.group != nil {
		remedy = "join the node's group with `sudo usermod -aG " + o.group.Name + " $USER`"
	}
	return fmt.Errorf("the admin address does not admit the user with id %d; use sudo or the node's own user, or %s", uid, remedy)
}

// hasInGroup reads the system's files each time, so that a new member needs no restart and no new login.
func (o operators) hasInGroup(uid int) bool {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil || o.group == nil {
		return false
	}
	groups, err := account.GroupIds()
	return err == nil && slices.Contains(groups, o.group.Gid)
}
