package admin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/user"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

const nobody = 65534

// dialAs opens a connection whose socket belongs to a user. Only root can name another.
func dialAs(uid int, from net.IP, address string) (c net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // the thread ends with the goroutine, and its user with the thread
		if err = unix.Setfsuid(uid); err == nil {
			c, err = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}).Dial("tcp", address)
		}
	}()
	<-done
	return c, err
}

func needRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can connect as another user")
	}
}

func TestOtherUsersGetOnlyProbesAndMetrics(t *testing.T) {
	needRoot(t)
	server := httptest.NewUnstartedServer(nil)
	server.Config.Handler = RefuseOtherUsers(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), server.Listener.Addr(), t.TempDir(), slog.New(slog.DiscardHandler))
	server.Start()
	defer server.Close()

	for path, ofOthers := range map[string]int{
		"/v1/backup": 401, "/v1/status": 401, "/debug/pprof/heap": 401, "/metrics/../v1/backup": 401,
		"/metrics": 200, "/healthz": 200, "/readyz": 200, "/servingz": 200,
	} {
		for uid, want := range map[int]int{0: 200, nobody: ofOthers} {
			client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
				return dialAs(uid, net.IPv4(127, 0, 0, 2), address)
			}}}
			response, err := client.Get(server.URL + path)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode != want || want == 401 && !strings.Contains(string(body), "--admin-token-file") {
				t.Errorf("user %d gets %s for %s, want %d: %s", uid, response.Status, path, want, body)
			}
		}
	}
}

func TestWhoIsAnOperator(t *testing.T) {
	needRoot(t)
	account, err := user.LookupId(strconv.Itoa(nobody))
	if err != nil {
		t.Skip(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	c, err := dialAs(nobody, nil, listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	request := &http.Request{RemoteAddr: c.LocalAddr().String()}
	request = request.WithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, c.RemoteAddr()))

	own, other := &user.Group{Gid: account.Gid}, &user.Group{Gid: "1"}
	for name, c := range map[string]struct {
		operators
		want bool
	}{
		"the node's own user":                  {operators{uid: nobody, unmapped: -1}, true},
		"a member of its group":                {operators{uid: 1, group: own, unmapped: -1}, true},
		"another user":                         {operators{uid: 1, group: other, unmapped: -1}, false},
		"an unmapped user, with the node's id": {operators{uid: nobody, unmapped: nobody}, false},
		"an unmapped user, with a member's id": {operators{uid: 1, group: own, unmapped: nobody}, false},
	} {
		if c.owner = socketOwner; c.hasSent(request) != c.want {
			t.Errorf("%s is admitted: %t", name, !c.want)
		}
	}
}

// A client may close its socket before the node reads the request. The kernel then names no owner, or root.
func TestAClosedSocketHasNoOwner(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(address, func(t *testing.T) {
			listener, err := net.Listen("tcp", address)
			if err != nil {
				t.Skip(err)
			}
			defer listener.Close()
			c, err := net.Dial("tcp", listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			client, server := addrPort(c.LocalAddr().String()), addrPort(c.RemoteAddr().String())
			if uid, err := socketOwner(client, server); uid != os.Geteuid() || err != nil {
				t.Errorf("an open socket: %d, %v", uid, err)
			}

			c.Close()
			if uid, err := socketOwner(client, server); !errors.Is(err, errSocketGone) {
				t.Errorf("a closed socket: %d, %v", uid, err)
			}
			if uid, err := socketOwner(server, server); !errors.Is(err, errSocketGone) {
				t.Errorf("a port that has only a listener: %d, %v", uid, err)
			}
		})
	}
}
