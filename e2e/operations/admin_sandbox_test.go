//go:build linux

package operations

import (
	"errors"
	"net/http"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// startWithoutSocketOwners gives a process a kernel that lacks sock_diag(7), as gVisor does.
func startWithoutSocketOwners(cmd *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		err := refuseSockDiag()
		if err == nil {
			err = cmd.Start()
		}
		started <- err
		select {} // the thread's end would kill every server that any test has started from this thread
	}()
	return <-started
}

// refuseSockDiag applies to the calling thread and its new children.
func refuseSockDiag() error {
	const load, equal, answer = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ, unix.BPF_RET
	const call, firstArgument, thirdArgument = 0, 16, 32 // offsets in seccomp_data
	filter := []unix.SockFilter{
		{Code: load, K: call},
		{Code: equal, K: unix.SYS_SOCKET, Jf: 5},
		{Code: load, K: firstArgument},
		{Code: equal, K: unix.AF_NETLINK, Jf: 3},
		{Code: load, K: thirdArgument},
		{Code: equal, K: unix.NETLINK_SOCK_DIAG, Jf: 1},
		{Code: answer, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPROTONOSUPPORT)},
		{Code: answer, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}

	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	if _, _, err := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); err != 0 {
		return err
	}
	return nil
}

// In a sandbox, as outside Linux, a node cannot tell who has connected. Only those who can read its data
// directory may then use the admin address, and `rookery ctl` beside the node needs no further flag.
func TestAdminAddressWithoutSocketOwners(t *testing.T) {
	t.Parallel()
	home, address := t.TempDir(), harness.FreeAddress(t)
	data := filepath.Join(home, "data")
	s := harness.NewServerIn(t, data, "--shards", "1", "--admin", address)
	s.Begin = startWithoutSocketOwners
	s.Restart()

	for path, want := range map[string]int{"/": 200, "/metrics": 200, "/readyz": 200, "/v1/status": 401, "/debug/pprof/": 401} {
		response, err := http.Get("http://" + address + path)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s answers %s without a token, want %d", path, response.Status, want)
		}
	}

	ctl := func(folder, variable string, args ...string) error {
		cmd := exec.CommandContext(t.Context(), harness.Binary(), append([]string{"ctl", "--admin", address}, args...)...)
		cmd.Dir, cmd.Env = folder, []string{"ROOKERY_DATA=" + variable}
		if out, err := cmd.CombinedOutput(); err != nil {
			return errors.New(string(out))
		}
		return nil
	}
	elsewhere, file := t.TempDir(), filepath.Join(data, "local-admin-token")
	if err := ctl(elsewhere, "", "backup", "--to", "stolen"); err == nil || !strings.Contains(err.Error(), `--admin-token-file "`+file) {
		t.Errorf("a backup without the data directory: %v", err)
	}
	for how, err := range map[string]error{
		"as the refusal says": ctl(elsewhere, "", "--admin-token-file", file, "status"),
		"beside `make run`":   ctl(home, "", "backup", "--to", "backup"),
		"in a preStop hook":   ctl(elsewhere, data, "drain"),
	} {
		if err != nil {
			t.Errorf("ctl %s: %v", how, err)
		}
	}
	if strings.Contains(s.Logged(), address+"/") {
		t.Error("the log has the token")
	}
}
