package admin

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/user"
	"slices"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// ownerLookup returns the user who has opened a TCP socket on this machine.
type ownerLookup func(source, destination netip.AddrPort) (uid int, err error)

// RefuseOtherUsers protects an admin address that has no token from the machine's other users. It admits
// root, the node's user and the members of that user's own group. If the system does not tell who has
// connected, it admits whoever can read a token that it writes to the directory data.
//
// Probes and metrics stay open, and requests from other machines pass, because only an address that was
// opened to them gets any. The node must listen on bound already.
func RefuseOtherUsers(next http.Handler, bound net.Addr, data string, log *slog.Logger) http.Handler {
	return ownerLookup(socketOwner).refuseOtherUsers(next, bound, data, log)
}

func (owner ownerLookup) refuseOtherUsers(next http.Handler, bound net.Addr, data string, log *slog.Logger) http.Handler {
	if _, isTCP := bound.(*net.TCPAddr); !isTCP {
		return next // Listen lets only its owner use a Unix socket
	}

	var guarded http.Handler
	if err := owner.try(bound); err != nil {
		log.Info("this system does not tell who connects to the admin address, so the address wants a token", "file", adminkey.LocalFile(data), "cause", err)
		guarded = requireLocalToken(next, bound, data, log)
	} else {
		guarded = operators{uid: os.Geteuid(), group: ownGroup(), owner: owner}.guard(next)
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isMonitoring(r) || isFromOtherMachine(r) {
			next.ServeHTTP(w, r)
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

// try looks up a connection of the node's own. Without that trial, a kernel that lacks the lookup would
// lock out root too, and one that calls every socket root's would admit everybody.
func (owner ownerLookup) try(bound net.Addr) error {
	c, err := net.DialTimeout("tcp", bound.String(), 5*time.Second)
	if err != nil {
		return err
	}
	uid, err := owner(addrPort(c.LocalAddr().String()), addrPort(c.RemoteAddr().String()))
	if err == nil && uid != os.Geteuid() {
		err = fmt.Errorf("the kernel names user %d as the owner of the node's own socket", uid)
	}
	return errors.Join(err, c.Close())
}

// requireLocalToken refuses everybody if it cannot write the token, so that a node with a full disk still starts.
func requireLocalToken(next http.Handler, bound net.Addr, data string, log *slog.Logger) http.Handler {
	const cause = "this system does not tell the node which user has connected"
	token := adminkey.NewLocalToken(bound.String())
	refusal := fmt.Errorf("%s; as root or the node's user, give `rookery ctl` --admin-token-file %q, or send that file's text as Authorization: Bearer",
		cause, adminkey.LocalFile(data))

	if err := adminkey.WriteLocalToken(data, token); err != nil {
		refusal = fmt.Errorf("%s, and the node cannot write an admin token (%w); correct that or set admin-token-file, and restart the node", cause, err)
		log.Error("the admin address serves only probes and metrics", "err", refusal)
	}
	return requireToken(next, token, refusal)
}

func isFromOtherMachine(r *http.Request) bool {
	client, server := endsOf(r)
	from, to := client.Addr(), server.Addr()
	return from != to && !from.IsLoopback() && !to.IsLoopback()
}

func endsOf(r *http.Request) (client, server netip.AddrPort) {
	return addrPort(r.RemoteAddr), addrPort(fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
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
	owner ownerLookup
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

func (o operators) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := o.check(r); err != nil {
			refuse(w, r, http.StatusForbidden, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// check returns why a request from this machine is refused, or nil.
func (o operators) check(r *http.Request) error {
	uid, err := o.owner(endsOf(r))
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
