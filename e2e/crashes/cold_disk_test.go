//go:build linux

package crashes

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// While no table can be read, two users whose rows are in memory keep chatting, even through a
// garbage collection. Those who need the disk wait, and are served afterwards.
func TestColdDiskDelaysOnlyItsReaders(t *testing.T) {
	t.Parallel()
	disk := harness.NewFaultDisk(t, seedtest.Seed(t))
	s := harness.NewServerIn(t, filepath.Join(disk.Dir, "data"), "--shards", "1", "--checkpoint-every", "50ms",
		"--rate-requests", "10000/10000", "--push-allow-networks", "127.0.0.1")
	s.Restart()
	tokens := s.People(1, "alice", "bob", "author", "returning", "sleeping", "notified")
	device := func(user string) *harness.GroupDevice { return s.GroupDevice(t, tokens[user+"/1"]) }
	message := func(to, push string) string {
		return fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":"aGk=","push":%q}`, harness.NewID(), to, push)
	}
	author, returning, owner := device("author"), device("returning"), s.People(2, "owner")
	channel, path := author.CreateChannel()
	for range 20 {
		author.Say(channel, "news")
		author.Do("POST /v1/messages", message("returning", "NONE"), nil)
	}
	s.ExpectStatus(200, "PUT /v1/prekeys", owner["owner/2"], harness.KeysBody(25))
	pushes := countPushes(device("notified"))
	const checkpoints = `rookery_store_checkpoints_total{result="done"}`
	before, _ := s.Measure(checkpoints)
	harness.Eventually(t, "a checkpoint has all rows", func() error {
		author.Do("POST /v1/messages", message("author", "NONE"), nil)
		if n, err := s.Measure(checkpoints); n < before+3 {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	})
	s.Stop() // which writes them to a table
	s.Restart()

	// These actors are active, but have not read all of their rows.
	author.Do("GET"+path, "", nil)
	author.Do("POST /v1/messages", message("returning", "NONE"), nil)
	author.Do("POST /v1/messages", message("notified", "NONE"), nil)
	author.Do("POST /v1/messages", message("owner", "NONE"), nil)
	alice, bob := s.Listener(tokens["alice/1"]), s.Listener(tokens["bob/1"])
	chat := func() {
		alice.Tell(bob, "bob")
		bob.Tell(alice, "alice")
	}
	chat()
	chat()

	held, release := holdTables(disk)
	var cold sync.WaitGroup
	defer cold.Wait()
	defer release()
	defer time.AfterFunc(harness.WaitTimeout, func() {
		t.Error("the whole node waits for the disk")
		release()
	}).Stop()
	for _, c := range []struct {
		what       string
		by         *harness.GroupDevice
		call, body string
	}{
		{"an activation", author, "POST /v1/messages", message("sleeping", "NONE")},
		{"a backlog", returning, "GET /v1/messages", ""},
		{"a channel's log", author, "GET" + path + "/messages", ""},
		{"a badge", author, "POST /v1/messages", message("notified", "URGENT")},
		{"the conversations", author, "GET /v1/conversations", ""},
		{"the prekeys at an unlink", s.GroupDevice(t, owner["owner/1"]), "DELETE /v1/devices/2", ""},
	} {
		before := workerReads(s)
		cold.Go(func() {
			err := c.by.Try(c.call, c.body, nil)
			for tries := 0; tries < 10 && harness.ProblemCode(err) == "unavailable"; tries++ { // on a slow machine it times out
				if err = c.by.Try(c.call, c.body, nil); harness.ProblemCode(err) == "not_found" {
					return // the first unlink has worked
				}
			}
			if err != nil {
				t.Errorf("%s: %v", c.what, err)
			}
		})
		harness.Eventually(t, c.what+" waits for the disk", func() error {
			if workerReads(s) == before || !held.Load() {
				return errors.New("no worker reads")
			}
			return nil
		})
		chat()
	}
	s.LiveHeap() // collects garbage, which stops every goroutine that is not in a system call
	chat()

	release()
	cold.Wait()
	harness.Eventually(t, "the notification arrives", func() error {
		if pushes.Load() == 0 {
			return errors.New("not yet")
		}
		return nil
	})
}

// holdTables makes every read of the store's tables wait until release. held is set once one does.
func holdTables(f *harness.FaultDisk) (held *atomic.Bool, release func()) {
	held, released := new(atomic.Bool), make(chan struct{})
	f.Evict(".sst")
	f.SetFault(func(op faultfs.Op, name string) syscall.Errno {
		if op == faultfs.Read && strings.HasSuffix(name, ".sst") {
			held.Store(true)
			<-released
		}
		return 0
	})
	return held, sync.OnceFunc(func() { close(released) })
}

func workerReads(s *harness.Server) (sum float64) {
	s.T.Helper()
	for _, kind := range []string{"get", "scan"} {
		n, err := s.Measure(fmt.Sprintf(`rookery_store_reads_total{by="worker",kind=%q}`, kind))
		if err != nil {
			s.T.Fatal(err)
		}
		sum += n
	}
	return sum
}

// countPushes gives a device a push target, and counts what that gets.
func countPushes(d *harness.GroupDevice) *atomic.Int32 {
	d.T.Helper()
	var pushes atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		pushes.Add(1)
		w.WriteHeader(http.StatusCreated)
	}))
	d.T.Cleanup(service.Close)
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		d.T.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	d.Do("PUT /v1/push", fmt.Sprintf(`{"webPush":{"endpoint":%q,"keys":{"p256dh":%q,"auth":%q}}}`, service.URL, encode(key.PublicKey().Bytes()), encode(make([]byte, 16))), nil)
	return &pushes
}
