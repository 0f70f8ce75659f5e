//go:build e2e

package e2e

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const erasuresDone = `rookery_store_erasures_total{result="done"}`

// An acked message and a deleted account leave the disk of an idle node, although it was
// killed before it could erase them. A message that one device has not acked stays.
func TestErasure(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4", "--checkpoint-every", "50ms")
	p := plant(t, s)
	p.awaitOnDisk(s)
	p.remove()
	s.kill()
	s.extra = []string{"--erase-within", "2s"}
	s.restart()
	p.awaitErased(s)
	s.kill()
	s.restart()
	p.wantKept()
}

// Two nodes erase although the third is down. It erases too once it has caught up, which
// takes a snapshot because their logs are gone.
func TestErasureWithADeadFollower(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "2", "--checkpoint-every", "50ms")
	p := plant(t, c.nodes[0])
	for _, s := range c.nodes {
		p.awaitOnDisk(s)
	}
	for _, s := range c.nodes {
		s.kill()
		s.extra = []string{"--erase-within", "4s"}
	}
	c.nodes[0].start()
	c.nodes[1].restart()
	c.nodes[0].waitReady()
	p.remove()
	p.awaitErased(c.nodes[0])
	p.awaitErased(c.nodes[1])
	c.nodes[2].restart()
	p.awaitErased(c.nodes[2])
	p.wantKept()
}

// planting is users whose data has markers in it.
type planting struct {
	t                  *testing.T
	phone, tablet, eve *rest // phone and tablet are bob's
}

const (
	markerAcked   = "marker-acked-by-all"
	markerUnread  = "marker-unread-of-deleted"
	markerProfile = "marker-profile"
	markerDevice  = "marker-device"
	markerVault   = "marker-vault"
	markerKept    = "marker-acked-by-one"
)

var erasedMarkers = []string{markerAcked, markerUnread, markerProfile, markerDevice, markerVault}

func plant(t *testing.T, s *server) *planting {
	t.Helper()
	d := &director{t: t, server: s}
	link := func(user, name string) *rest {
		_, token := d.link(user, name)
		return newRest(s.address, token)
	}
	for user, name := range map[string]string{"alice": "Alice", "bob": "Bob", "eve": markerProfile} {
		d.post("/v1/users", map[string]any{"user": user, "name": name, "password": password})
	}
	alice := link("alice", "phone")
	p := &planting{t: t, phone: link("bob", "phone"), tablet: link("bob", "tablet"), eve: link("eve", markerDevice)}
	for _, m := range [][2]string{{"bob", markerAcked}, {"bob", markerKept}, {"eve", markerUnread}} {
		// Twice, because a sector's trailer may split one copy in the log.
		payload := base64.StdEncoding.EncodeToString([]byte(m[1] + m[1]))
		p.call(alice, "POST", "/v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":%q}`, newID(), m[0], payload), nil)
	}
	p.call(p.eve, "PUT", "/v1/vault", compact(wireVault{Header: []byte(markerVault + markerVault)}), nil)
	return p
}

func (p *planting) call(c *rest, method, path, body string, out any) {
	p.t.Helper()
	eventually(p.t, method+" "+path, func() error { return c.call(p.t.Context(), method, path, body, out) })
}

// seqOf returns the seq of the message with the marker, which the device must have.
func (p *planting) seqOf(c *rest, marker string) string {
	p.t.Helper()
	var page messagePage
	p.call(c, "GET", "/v1/messages", "", &page)
	frames, err := page.frames()
	if err != nil {
		p.t.Fatal(err)
	}
	for _, f := range frames {
		if f.Deliver != nil && bytes.Contains(f.Deliver.Payload, []byte(marker)) {
			return fmt.Sprint(f.Deliver.Seq)
		}
	}
	p.t.Fatalf("no message has %s: %s", marker, page.Messages)
	return ""
}

// remove acks messages and deletes eve's account.
func (p *planting) remove() {
	p.t.Helper()
	p.call(p.phone, "POST", "/v1/messages/ack", fmt.Sprintf(`{"seq":%q}`, p.seqOf(p.phone, markerKept)), nil)
	p.call(p.tablet, "POST", "/v1/messages/ack", fmt.Sprintf(`{"seq":%q}`, p.seqOf(p.tablet, markerAcked)), nil)
	p.call(p.eve, "DELETE", "/v1/users/eve", fmt.Sprintf(`{"password":%q}`, password), nil)
}

func (p *planting) wantKept() {
	p.t.Helper()
	p.seqOf(p.tablet, markerKept)
}

func (p *planting) awaitOnDisk(s *server) {
	p.t.Helper()
	eventually(p.t, "the markers are in the log and the store", func() error {
		inLog, logErr := markersIn(filepath.Join(s.dataDir(), "log"))
		inStore, storeErr := markersIn(filepath.Join(s.dataDir(), "store"))
		if len(inLog) == 0 || len(inStore) < len(erasedMarkers) {
			return fmt.Errorf("found only %v and %v", inLog, inStore)
		}
		return errors.Join(logErr, storeErr)
	})
}

func (p *planting) awaitErased(s *server) {
	p.t.Helper()
	searched, left := 0.0, errors.New("no erasure is done")
	within(p.t, 3*waitTimeout, "the markers are gone", func() error {
		if n, err := s.measure(erasuresDone); err == nil && n > searched {
			found, err := markersIn(s.dataDir())
			if searched, left = n, err; len(found) > 0 {
				left = fmt.Errorf("after %v erasures: %v", n, found)
			}
		}
		return left
	})
}

func (s *server) dataDir() string { return s.args[slices.Index(s.args, "--data")+1] }

// markersIn names the files below dir that hold each of the markers to be erased.
func markersIn(dir string) (map[string][]string, error) {
	found := map[string][]string{}
	return found, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		for _, marker := range erasedMarkers {
			if bytes.Contains(data, []byte(marker)) {
				found[marker] = append(found[marker], strings.TrimPrefix(path, dir))
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// sometimesErase makes the server's next run erase constantly, in one round of 30. With
// E2E_ERASE set, every run does.
func (d *director) sometimesErase(round int) {
	if round%30 == 9 || os.Getenv("E2E_ERASE") != "" {
		d.server.extra = append(d.server.extra, "--erase-within", "1s")
	}
}

// awaitErasure waits for a random step of an erasure, if this run erases. Most runs are
// otherwise too short to get beyond the first.
func (d *director) awaitErasure(erasing bool) {
	d.t.Helper()
	if !erasing {
		return
	}
	step := []struct {
		metric string
		least  float64
	}{
		{"rookery_raftlog_segments", 2},
		{"rookery_store_table_bytes", 1}, // measured when the purge begins
		{erasuresDone, 1},
	}[d.rng.IntN(3)]
	within(d.t, 6*waitTimeout, "an erasure", func() error {
		if n, err := d.server.measure(erasuresDone); err != nil || n > 0 {
			return err
		}
		n, err := d.server.measure(step.metric)
		if err == nil && n < step.least {
			err = fmt.Errorf("%s is %v", step.metric, n)
		}
		return err
	})
}

func (d *director) erases() bool { return slices.Contains(d.server.extra, "--erase-within") }
