//go:build e2e

package e2e

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A test copy must not tell the real receivers what happens in it, or repeat what they wait for.
func TestRestoreDrill(t *testing.T) {
	t.Parallel()
	receiver, secret := newEventReceiver(t, 0), eventSecretFile(t) // it refuses, so that the jobs wait
	url, flags := receiver.flags[3], []string{"--shards", "2", "--webhook-secret-file", secret, "--push-allow-networks", "127.0.0.1"}
	s := startServer(t, flags...)
	s.set("webhook-url", url+"/?key=hush")
	s.set("webhook-events", "user.created,user.deleted")
	tokens := s.people(1, "alice", "bob")

	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	keys := fmt.Sprintf(`{"p256dh":%q,"auth":%q}`, encode(key.PublicKey().Bytes()), encode(make([]byte, 16)))
	target := fmt.Sprintf(`{"webPush":{"endpoint":%q,"keys":%s}}`, url, keys)
	s.expectStatus(204, "PUT /v1/push", tokens["bob/1"], target)
	sendToBob(s, tokens)
	eventually(t, "a notification waits", func() error { return s.metric(`rookery_jobs_queued{queue="push"}`, 1) })

	backup, data := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	s.ctl("backup", "--to", backup)
	s.kill()
	list := "\n  the cluster setting webhook-url=" + url + "/?(hidden)\n  webhook events that wait: 2" +
		"\n  push notifications that wait: 1\n  devices that get push notifications: 1\n"
	offline(t, 0, "calls outside:"+list, "restore", "--from", backup, "--check")
	offline(t, 0, "calls outside:"+list, "restore", "--from", backup, "--data", t.TempDir())
	offline(t, 0, "Left out what would call outside:"+list, "restore", "--from", backup, "--data", data, "--drill")

	// The copy stays a drill with the real service's settings, also after a restart.
	own, backups := newEventReceiver(t, 1000), t.TempDir()
	url = own.flags[3]
	drill := newServerIn(t, data, append(flags, "--webhook-url", url, "--before-send-url", url, "--backup-to", backups, "--push-delay", "1ms",
		"--registration", "webhook", "--registration-webhook", url, "--registration-webhook-secret-file", secret)...)
	for _, user := range []string{"carol", "dave"} {
		drill.restart()
		drill.expectStatus(204, "PUT /v1/push", tokens["bob/1"], fmt.Sprintf(`{"webPush":{"endpoint":%q,"keys":%s}}`, url, keys))
		sendToBob(drill, tokens)
		drill.register("mallory")
		drill.people(1, user)
		drill.ctl("user", "delete", user, "--yes")
		drill.ctlFails("is a drill", "setting", "set", "webhook-url", url)
		drill.awaitStatus("belongs to a drill")
		drill.ctl("status", "--check")
		eventually(t, "no job waits", func() error {
			return errors.Join(drill.metric(`rookery_jobs_queued{queue="webhook"}`, 0), drill.metric(`rookery_jobs_queued{queue="push"}`, 0))
		})
		drill.stop()
	}
	if written, err := os.ReadDir(backups); len(own.recorded()) > 0 || len(written) > 0 || err != nil {
		t.Errorf("the copy has made %d calls; its directory for backups has %v (%v)", len(own.recorded()), written, err)
	}
}
