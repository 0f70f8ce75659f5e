package admin

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

func noOwner(_, _ netip.AddrPort) (int, error) { return 0, errors.ErrUnsupported }

// guardedAddress is an admin address without admin-token-file.
type guardedAddress struct {
	handler http.Handler
	bound   net.Addr
}

func guardWith(t *testing.T, owner ownerLookup, data string) guardedAddress {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	api := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	return guardedAddress{owner.refuseOtherUsers(api, listener.Addr(), data, slog.New(slog.DiscardHandler)), listener.Addr()}
}

// expect passes the handler a request from this machine.
func (a guardedAddress) expect(t *testing.T, path, token string, status int, text string) {
	t.Helper()
	r := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, a.bound), http.MethodGet, path, nil)
	r.RemoteAddr = "127.0.0.1:50000"
	r.Header.Set("Authorization", "Bearer "+token)
	w := httptest.NewRecorder()
	a.handler.ServeHTTP(w, r)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%s: %d %s, want %d with %q", path, w.Code, w.Body, status, text)
	}
}

// Outside Linux and in some sandboxes, the node cannot tell its operator from the machine's other users.
func TestWithoutOwnersTheAddressWantsALocalToken(t *testing.T) {
	wrongOwner := func(_, _ netip.AddrPort) (int, error) { return os.Geteuid() + 1, nil }
	for name, owner := range map[string]ownerLookup{"no owner": noOwner, "a wrong owner": wrongOwner} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir()
			a := guardWith(t, owner, data)
			token := adminkey.LocalToken(data, a.bound.String())

			for _, path := range []string{"/v1/backup", "/debug/pprof/heap", "/metrics/../v1/backup"} {
				a.expect(t, path, "", http.StatusUnauthorized, adminkey.LocalFile(data))
				a.expect(t, path, adminkey.NewLocalToken(a.bound.String()), http.StatusUnauthorized, "--admin-token-file")
				a.expect(t, path, token, http.StatusOK, "")
			}
			for _, path := range []string{"/metrics", "/healthz", "/readyz", "/servingz"} {
				a.expect(t, path, "", http.StatusOK, "")
			}
		})
	}
}

// Others may have read the last run's token: from a file whose permissions were widened, or by listening on the port.
func TestEachStartMakesAPrivateToken(t *testing.T) {
	data := t.TempDir()
	old := adminkey.LocalToken(data, guardWith(t, noOwner, data).bound.String())
	if err := os.Chmod(adminkey.LocalFile(data), 0o666); err != nil {
		t.Fatal(err)
	}

	guardWith(t, noOwner, data).expect(t, "/v1/backup", old, http.StatusUnauthorized, "")
	if info, err := os.Stat(adminkey.LocalFile(data)); err != nil || info.Mode().Perm()&^0o040 != 0o600 {
		t.Errorf("the token's file: %v, %v", info, err)
	}
}

// A full disk must neither open the address nor fail the probes.
func TestAnUnwrittenTokenAdmitsNobody(t *testing.T) {
	a := guardWith(t, noOwner, filepath.Join(t.TempDir(), "missing"))
	a.expect(t, "/v1/backup", "", http.StatusUnauthorized, "cannot write an admin token")
	a.expect(t, "/readyz", "", http.StatusOK, "")
}

// A caller that the operating system identifies as an operator needs no token, even if the node could not write the
// token file. Any other caller must present the token.
func TestKnownOwnersNeedNoToken(t *testing.T) {
	if os.Geteuid() == overflowUID() {
		t.Skip("the system cannot identify this user")
	}
	caller := os.Geteuid()
	owner := func(_, _ netip.AddrPort) (int, error) { return caller, nil }
	data := t.TempDir()
	a := guardWith(t, owner, data)
	a.expect(t, "/v1/backup", "", http.StatusOK, "")
	guardWith(t, owner, filepath.Join(data, "missing")).expect(t, "/v1/backup", "", http.StatusOK, "")

	caller = overflowUID()
	a.expect(t, "/v1/backup", "", http.StatusUnauthorized, adminkey.LocalFile(data))
	a.expect(t, "/v1/backup", adminkey.LocalToken(data, a.bound.String()), http.StatusOK, "")
}

// The token is shared through file permissions, which also apply to group members defined in a directory service such
// as LDAP. If the node's user has no dedicated Unix group, no group may read the token.
func TestOnlyTheNodesOwnGroupCanReadTheToken(t *testing.T) {
	for group, want := range map[*user.Group][2]os.FileMode{nil: {0o700, 0o600}, {Name: "rookery"}: {0o710, 0o640}} {
		data := filepath.Join(t.TempDir(), "data")
		if err := os.Mkdir(data, 0o700); err != nil {
			t.Fatal(err)
		}
		requireLocalToken(nil, &net.TCPAddr{}, data, group, slog.New(slog.DiscardHandler))
		for i, path := range []string{data, adminkey.LocalFile(data)} {
			if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want[i] {
				t.Errorf("with the group %v, %s is %v, %v", group, path, info, err)
			}
		}
	}
}
