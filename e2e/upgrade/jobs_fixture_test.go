//go:build linux && amd64

package upgrade

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// From level 5 on, a fixture of e2e/formats holds two webhook jobs and a push target.
// Jobs expire, so the node runs at the time at which the fixture was written.
func TestReleasedJobsRun(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(harness.Path("e2e/formats/testdata/*-level[5-9]-*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("fixtures: %v, %v", archives, err)
	}
	listener, err := net.Listen("tcp", "127.0.0.2:18432") // the fixtures' push endpoint
	if err != nil {
		t.Fatal(err)
	}
	var pushes atomic.Int64
	service := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		pushes.Add(1)
		w.WriteHeader(http.StatusCreated)
	})}}
	service.Start()
	defer service.Close()

	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			receiver := harness.NewEventReceiver(t, 100)
			s, dir := startWhenWritten(t, archive, append(receiver.Flags, "--push-allow-networks", "127.0.0.2/32")...)
			receiver.AwaitEvents(2)
			for i, payload := range []string{"d2FpdHMgaW4gQmFkZ2Vy", "d2FpdHMgaW4gdGhlIGxvZw=="} { // "waits in Badger", "waits in the log"
				if event := receiver.Events()[i]; !strings.Contains(event, payload) {
					t.Errorf("event %d: %s", i, event)
				}
			}

			key, err := os.ReadFile(filepath.Join(dir, "apikey"))
			if err != nil {
				t.Fatal(err)
			}
			before := pushes.Load()
			s.ExpectStatus(200, "POST /v1/server/messages", strings.TrimSpace(string(key)), `{"id":"`+harness.NewID()+`","from":"olga","to":{"user":"peggy"},"payload":"aGk="}`)
			harness.Eventually(t, "a push notification", func() error {
				if pushes.Load() == before {
					return errors.New("none")
				}
				return nil
			})
		})
	}
}
