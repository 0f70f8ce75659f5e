//go:build e2e && linux

package e2e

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
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// While no table can be read, two users whose rows are in memory keep chatting, even through a
// garbage collection. Those who need the disk wait, and are served afterwards.
func TestColdDiskDelaysOnlyItsReaders(t *testing.T) {
	t.Parallel()
	disk := newFaultDisk(t, seedtest.Seed(t))
	s := newServerIn(t, filepath.Join(disk.dir, "data"), "--shards", "1", "--checkpoint-every", "50ms",
		"--rate-requests", "10000/10000", "--push-allow-networks", "127.0.0.1")
	s.restart()
	tokens := s.people(1, "alice", "bob", "author", "returning", "sleeping", "notified")
	device := func(user string) *groupDevice { return s.groupDevice(t, tokens[user+"/1"]) }
	message := func(to, push string) string {
		return fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":"aGk=","push":%q}`, newID(), to, push)
	}
	author, returning, owner := device("author"), device("returning"), s.people(2, "owner")
	channel, path := author.createChannel()
	for range 20 {
		author.say(channel, "news")
		author.do("POST /v1/messages", message("returning", "NONE"), nil)
	}
	s.expectStatus(200, "PUT /v1/prekeys", owner["owner/2"], keysBody(25))
	pushes := countPushes(device("notified"))
	const checkpoints = `rookery_store_checkpoints_total{result="done"}`
	before, _ := s.measure(checkpoints)
	eventually(t, "a checkpoint has all rows", func() error {
		author.do("POST /v1/messages", message("author", "NONE"), nil)
		if n, err := s.measure(checkpoints); n < before+3 {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	})
	s.stop() // which writes them to a table
	s.restart()

	// These actors are active, but have not read all of their rows.
	author.do("GET"+path, "", nil)
	author.do("POST /v1/messages", message("returning", "NONE"), nil)
	author.do("POST /v1/messages", message("notified", "NONE"), nil)
	author.do("POST /v1/messages", message("owner", "NONE"), nil)
	alice, bob := s.listener(tokens["alice/1"]), s.listener(tokens["bob/1"])
	chat := func() {
		alice.tell(bob, "bob")
		bob.tell(alice, "alice")
	}
	chat()
	chat()

	held, release := disk.holdTables()
	var cold sync.WaitGroup
	defer cold.Wait()
	defer release()
	defer time.AfterFunc(waitTimeout, func() {
		t.Error("the whole node waits for the disk")
		release()
	}).Stop()
	for _, c := range []struct {
		what       string
		by         *groupDevice
		call, body string
	}{
		{"an activation", author, "POST /v1/messages", message("sleeping", "NONE")},
		{"a backlog", returning, "GET /v1/messages", ""},
		{"a channel's log", author, "GET" + path + "/messages", ""},
		{"a badge", author, "POST /v1/messages", message("notified", "URGENT")},
		{"the conversations", author, "GET /v1/conversations", ""},
		{"the prekeys at an unlink", s.groupDevice(t, owner["owner/1"]), "DELETE /v1/devices/2", ""},
	} {
		before := s.workerReads()
		cold.Go(func() {
			err := c.by.try(c.call, c.body, nil)
			for tries := 0; tries < 10 && problemCode(err) == "unavailable"; tries++ { // on a slow machine it times out
				if err = c.by.try(c.call, c.body, nil); problemCode(err) == "not_found" {
					return // the first unlink has worked
				}
			}
			if err != nil {
				t.Errorf("%s: %v", c.what, err)
			}
		})
		eventually(t, c.what+" waits for the disk", func() error {
			if s.workerReads() == before || !held.Load() {
				return errors.New("no worker reads")
			}
			return nil
		})
		chat()
	}
	s.live() // collects garbage, which stops every goroutine that is not in a system call
	chat()

	release()
	cold.Wait()
	eventually(t, "the notification arrives", func() error {
		if pushes.Load() == 0 {
			return errors.New("not yet")
		}
		return nil
	})
}

// holdTables makes every read of the store's tables wait until release. held is set once one does.
func (f *faultDisk) holdTables() (held *atomic.Bool, release func()) {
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

func (s *server) workerReads() (sum float64) {
	s.t.Helper()
	for _, kind := range []string{"get", "scan"} {
		n, err := s.measure(fmt.Sprintf(`rookery_store_reads_total{by="worker",kind=%q}`, kind))
		if err != nil {
			s.t.Fatal(err)
		}
		sum += n
	}
	return sum
}

// countPushes gives a device a push target, and counts what that gets.
func countPushes(d *groupDevice) *atomic.Int32 {
	d.t.Helper()
	var pushes atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		pushes.Add(1)
		w.WriteHeader(http.StatusCreated)
	}))
	d.t.Cleanup(service.Close)
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		d.t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	d.do("PUT /v1/push", fmt.Sprintf(`{"webPush":{"endpoint":%q,"keys":{"p256dh":%q,"auth":%q}}}`, service.URL, encode(key.PublicKey().Bytes()), encode(make([]byte, 16))), nil)
	return &pushes
}
