//go:build e2e && linux

package e2e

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
)

// While the mount of its files hangs, a node takes TLS clients, names the files in its status, and stops.
func TestNothingWaitsForASilentMount(t *testing.T) {
	t.Parallel()
	mount := t.TempDir()
	cert, key := selfSigned(t)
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
	s := newServer(t, flags...)
	s.start()
	s.awaitStatus(`"ok": true`)

	hangMount(t, mount)
	for _, setting := range []string{"tls-cert", "webhook-secret-file", "turn-secret-file", "issuer-keys"} {
		s.awaitStatus("cannot read " + setting)
	}
	listen := s.args[slices.Index(s.args, "--listen")+1]
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 10 * time.Second}, "tcp", listen, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	s.set("rate-sends", "20/100")
	if s.stop(); !s.process.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.process.ProcessState)
	}
}

// While media/ hangs, a node refuses files, stops, starts and serves messages. It then uses the disk again.
func TestNothingWaitsForASilentMediaDisk(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards=1")
	token := s.people(1, "alice", "bob")["alice/1"]
	alice, photo := s.mediaClient(token), randomFile(1, 200_000)
	id, resumable := alice.upload("type=image", "image/jpeg", photo).ID, alice.createUpload(10)

	repair := hangMount(t, filepath.Join(s.dataDir(), "media"))
	alice.refused(503, "try again", "GET", "/v1/media/"+id, "") // it is under way before the node knows
	alice.refused(503, "gives no answer", "POST", "/v1/media?type=document", "text", "Content-Type: text/plain")
	alice.refused(503, "gives no answer", "PATCH", resumable, "text", tusAt(0)...)
	s.awaitStatus("Check the disk of media/")
	if s.stop(); !s.process.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.process.ProcessState)
	}

	s.restart()
	s.awaitSend(token, "order")
	alice.refused(503, "try again", "GET", "/v1/media/"+id, "")

	repair()
	eventually(t, "the file is back", func() error { return alice.download(id, photo) })
	alice.upload("type=image", "image/jpeg", randomFile(2, 100))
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
	s := newServerIn(t, filepath.Join(mount, "data"), "--shards=1", "--checkpoint-every=1h")
	s.restart()

	for stalls, want := range map[faultfs.Op]string{faultfs.Sync: "its disk has stalled", faultfs.Write: "waiting for the disk"} {
		repaired, repair := context.WithCancel(t.Context())
		disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
			if op == stalls && inLog(name) {
				<-repaired.Done()
			}
			return 0
		})

		var writing sync.WaitGroup
		writing.Go(func() { _, _ = s.operator([]string{"invite"}) }) // it may time out
		eventually(t, "the status says "+want+", and /readyz fails", func() error {
			_, text, _ := s.status()
			if !strings.Contains(text, want) || (&director{server: s}).status("/readyz") != http.StatusServiceUnavailable {
				return errors.New(text)
			}
			return nil
		})

		repair()
		writing.Wait()
		s.awaitStatus(`"ok": true`)
	}
}
