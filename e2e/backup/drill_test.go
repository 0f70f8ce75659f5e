//go:build linux

package backup

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A cluster restored as a drill must send nothing to the real webhook and push receivers: neither its own events nor
// the jobs that were queued in the backup.
func TestRestoreDrill(t *testing.T) {
	t.Parallel()
	receiver, secret := harness.NewEventReceiver(t, 0), harness.EventSecretFile(t) // the receiver refuses requests, so that the jobs stay queued
	url, flags := receiver.Flags[3], []string{"--shards", "2", "--webhook-secret-file", secret, "--push-allow-networks", "127.0.0.1"}
	s := harness.StartServer(t, flags...)
	s.Set("webhook-url", url+"/?key=hush")
	s.Set("webhook-events", "user.created,user.deleted")
	tokens := s.People(1, "alice", "bob")

	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	keys := fmt.Sprintf(`{"p256dh":%q,"auth":%q}`, encode(key.PublicKey().Bytes()), encode(make([]byte, 16)))
	target := fmt.Sprintf(`{"webPush":{"endpoint":%q,"keys":%s}}`, url, keys)
	s.ExpectStatus(204, "PUT /v1/push", tokens["bob/1"], target)
	harness.SendToBob(s, tokens)
	harness.Eventually(t, "a notification waits", func() error { return s.Metric(`rookery_jobs_queued{queue="push"}`, 1) })

	backup, data := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	s.Ctl("backup", "--to", backup)
	s.Kill()
	list := "\n  the cluster setting webhook-url=" + url + "/?(hidden)\n  queued webhook events: 2" +
		"\n  queued push notifications: 1\n  devices that get push notifications: 1\n"
	harness.RunOffline(t, 0, "will contact external services:"+list, "restore", "--from", backup, "--check")
	harness.RunOffline(t, 0, "will contact external services:"+list, "restore", "--from", backup, "--data", t.TempDir())
	harness.RunOffline(t, 0, "Left out these items, which would contact external services:"+list, "restore", "--from", backup, "--data", data, "--drill")

	// The restored copy stays in drill mode, even when it is started with production settings, and even after a restart.
	own, backups := harness.NewEventReceiver(t, 1000), t.TempDir()
	url = own.Flags[3]
	drill := harness.NewServerIn(t, data, append(flags, "--webhook-url", url, "--before-send-url", url, "--backup-to", backups, "--push-delay", "1ms",
		"--registration", "webhook", "--registration-webhook", url, "--registration-webhook-secret-file", secret)...)
	for _, user := range []string{"carol", "dave"} {
		drill.Restart()
		drill.ExpectStatus(204, "PUT /v1/push", tokens["bob/1"], fmt.Sprintf(`{"webPush":{"endpoint":%q,"keys":%s}}`, url, keys))
		harness.SendToBob(drill, tokens)
		drill.Register("mallory")
		drill.People(1, user)
		drill.Ctl("user", "delete", user, "--yes")
		drill.CtlFails("is a drill", "setting", "set", "webhook-url", url)
		drill.AwaitStatus("belongs to a drill")
		drill.Ctl("status", "--check")
		harness.Eventually(t, "no job waits", func() error {
			return errors.Join(drill.Metric(`rookery_jobs_queued{queue="webhook"}`, 0), drill.Metric(`rookery_jobs_queued{queue="push"}`, 0))
		})
		drill.Stop()
	}
	if written, err := os.ReadDir(backups); len(own.Recorded()) > 0 || len(written) > 0 || err != nil {
		t.Errorf("the copy has made %d calls; its directory for backups has %v (%v)", len(own.Recorded()), written, err)
	}
}
