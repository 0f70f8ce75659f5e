//go:build linux

package crashes

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// While the mount of its files hangs, a node takes TLS clients, names the files in its status, and stops.
func TestNothingWaitsForASilentMount(t *testing.T) {
	t.Parallel()
	mount := t.TempDir()
	cert, key := harness.SelfSigned(t)
	chain, certErr := os.ReadFile(cert)
	private, keyErr := os.ReadFile(key)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	secret := "whsec_" + strings.Repeat("A", 44)
	files := map[string]string{
		"tls-cert": string(chain), "tls-key": string(private), "webhook-secret-file": secret, "turn-secret-file": "a secret",
		"issuer-keys": `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"a","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`,
	}
	flags := []string{"--shards=1", "--ice-servers=turn:127.0.0.1:1", "--issuer=https://127.0.0.1:1", "--issuer-audience=chat"}
	for setting, content := range files {
		path := filepath.Join(mount, setting)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		flags = append(flags, "--"+setting, path)
	}
	s := harness.NewServer(t, flags...)
	s.Start()
	s.AwaitStatus(`"ok": true`)

	hangMount(t, mount)
	for _, setting := range []string{"tls-cert", "webhook-secret-file", "turn-secret-file", "issuer-keys"} {
		s.AwaitStatus("cannot reload " + setting)
	}
	listen := s.Args[slices.Index(s.Args, "--listen")+1]
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 10 * time.Second}, "tcp", listen, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	s.Set("rate-sends", "20/100")
	if s.Stop(); !s.Process.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.Process.ProcessState)
	}
}

// While media/ hangs, a node refuses files, stops, starts and serves messages. It then uses the disk again.
func TestNothingWaitsForASilentMediaDisk(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards=1")
	token := s.People(1, "alice", "bob")["alice/1"]
	alice, photo := s.MediaClient(token), harness.RandomFile(1, 200_000)
	id, resumable := alice.Upload("type=image", "image/jpeg", photo).ID, alice.CreateUpload(10)

	repair := hangMount(t, filepath.Join(s.DataDir(), "media"))
	alice.Refused(503, "try again", "GET", "/v1/media/"+id, "") // the request starts before the node notices the failure
	alice.Refused(503, "media disk is not responding", "POST", "/v1/media?type=document", "text", "Content-Type: text/plain")
	alice.Refused(503, "media disk is not responding", "PATCH", resumable, "text", harness.TusAt(0)...)
	s.AwaitStatus("Check the disk of media/")
	if s.Stop(); !s.Process.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.Process.ProcessState)
	}

	s.Restart()
	s.AwaitSend(token, "order")
	alice.Refused(503, "try again", "GET", "/v1/media/"+id, "")

	repair()
	harness.Eventually(t, "the file is back", func() error { return alice.Download(id, photo) })
	alice.Upload("type=image", "image/jpeg", harness.RandomFile(2, 100))
}

// The status names a disk that hangs, until it answers again. The loop goes on during a sync, but not
// during a write. TestDiskFails has the disks that return errors.
func TestStatusNamesAStalledDisk(t *testing.T) {
	t.Parallel()
	disk, mount := faultfs.New(1), t.TempDir()
	unmount, err := disk.Mount(mount)
	if err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { _ = unmount() }) // runs after the server's cleanup, which is registered later
	s := harness.NewServerIn(t, filepath.Join(mount, "data"), "--shards=1", "--checkpoint-every=1h")
	s.Restart()

	for stalls, want := range map[faultfs.Op]string{faultfs.Sync: "its disk has stalled", faultfs.Write: "waiting for the disk"} {
		repaired, repair := context.WithCancel(t.Context())
		disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
			if op == stalls && harness.InLog(name) {
				<-repaired.Done()
			}
			return 0
		})

		var writing sync.WaitGroup
		writing.Go(func() { _, _ = s.Operator([]string{"invite"}) }) // it may time out
		harness.Eventually(t, "the status says "+want+", and /readyz fails", func() error {
			_, text, _ := s.Status()
			if !strings.Contains(text, want) || (&traffic.Director{Server: s}).Status("/readyz") != http.StatusServiceUnavailable {
				return errors.New(text)
			}
			return nil
		})

		repair()
		writing.Wait()
		s.AwaitStatus(`"ok": true`)
	}
}
