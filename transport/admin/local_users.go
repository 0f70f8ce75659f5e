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

// RefuseOtherUsers keeps the machine's other users away from an admin address that has no configured token. It admits a
// caller whom the operating system identifies as an operator: root, the node's user, or a member of that user's
// dedicated group. Any other caller needs a token, which RefuseOtherUsers writes to the data directory. Only operators
// can read that token.
//
// Health probes and metrics need no token. Requests from other machines are also admitted, because they can arrive only
// if the operator has exposed the address. The node must already be listening on the address that is passed as `bound`.
func RefuseOtherUsers(next http.Handler, bound net.Addr, data string, log *slog.Logger) http.Handler {
	return ownerLookup(socketOwner).refuseOtherUsers(next, bound, data, log)
}

func (owner ownerLookup) refuseOtherUsers(next http.Handler, bound net.Addr, data string, log *slog.Logger) http.Handler {
	if _, isTCP := bound.(*net.TCPAddr); !isTCP {
		return next // Listen lets only its owner use a Unix socket
	}

	o := operators{uid: os.Geteuid(), unmapped: overflowUID(), group: ownGroup(), owner: owner}
	if err := owner.try(bound); err != nil {
		log.Info("this system cannot identify local callers of the admin address, so the address requires a token", "file", adminkey.LocalFile(data), "cause", err)
		o.owner = func(_, _ netip.AddrPort) (int, error) { return 0, err }
	}
	withToken := requireLocalToken(next, bound, data, o.group, log)

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isMonitoring(r) || isFromOtherMachine(r) || o.hasSent(r) {
			next.ServeHTTP(w, r)
			return
		}
		withToken.ServeHTTP(w, r)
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
		err = fmt.Errorf("the kernel reports user %d as the owner of the node's own socket", uid)
	}
	return errors.Join(err, c.Close())
}

// requireLocalToken refuses everybody if it cannot write the token, so that a node with a full disk still starts.
func requireLocalToken(next http.Handler, bound net.Addr, data string, group *user.Group, log *slog.Logger) http.Handler {
	const cause = "the node cannot identify the caller as root, its own user or a member of its own group"
	token := adminkey.NewLocalToken(bound.String())
	refusal := fmt.Errorf("%s; use sudo or join that group. If you are already one of those users, run `rookery ctl` with --admin-token-file %q, or send that file's content as Authorization: Bearer",
		cause, adminkey.LocalFile(data))

	if err := adminkey.WriteLocalToken(data, token); err != nil {
		refusal = fmt.Errorf("%s, and cannot write an admin token (%w); correct that or set admin-token-file, and restart the node", cause, err)
		log.Error("the admin address has no token for callers that the node cannot identify", "err", err)
	} else if err := shareToken(data, group); err != nil {
		log.Warn("the node's group cannot read the admin token", "err", err)
	}
	return requireToken(next, token, refusal)
}

// shareToken lets a Unix group read the token, and nothing else in the data directory. Group members defined in a
// directory service such as LDAP are missing from the system's files. File permissions still apply to those members,
// because the kernel knows each process's groups.
func shareToken(data string, group *user.Group) error {
	dir, err := os.Stat(data)
	if err != nil || group == nil {
		return err
	}
	if err := os.Chown(adminkey.LocalFile(data), -1, os.Getegid()); err != nil {
		return err
	}
	return errors.Join(os.Chmod(adminkey.LocalFile(data), 0o640), os.Chmod(data, dir.Mode()|0o010))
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
	uid      int
	unmapped int         // see overflowUID
	group    *user.Group // may be nil
	owner    ownerLookup
}

// overflowUID is the id that Linux reports for every user whom the node's user namespace does not map.
func overflowUID() int {
	uid := 65534
	text, _ := os.ReadFile("/proc/sys/kernel/overflowuid")
	_, _ = fmt.Sscan(string(text), &uid) // if the file is missing, uid keeps the kernel's default
	return uid
}

// ownGroup returns the node's group if that has the name of the node's user, as "rookery" has. A shared
// group, such as "users" or "nogroup", would admit everybody. Some systems put service accounts into root's.
func ownGroup() *user.Group {
	self, userErr := user.LookupId(strconv.Itoa(os.Geteuid()))
	group, groupErr := user.LookupGroupId(strconv.Itoa(os.Getegid()))
	if userErr != nil || groupErr != nil {
		return nil
	}
	if isShared := group.Name != self.Username || group.Gid == "0"; isShared {
		return nil
	}
	return group
}

// hasSent reports whether a request from this machine was sent by an operator, according to the operating system.
func (o operators) hasSent(r *http.Request) bool {
	uid, err := o.owner(endsOf(r))
	if isIdentified := err == nil && uid != o.unmapped; !isIdentified {
		return false
	}
	return uid == 0 || uid == o.uid || o.hasInGroup(uid)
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
