//go:build linux

package traffic

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// ErasuresDone is the metric that counts finished erasures.
const ErasuresDone = `rookery_store_erasures_total{result="done"}`

// Planting is a set of users whose data contains marker strings, which a test can search for in the server's files.
type Planting struct {
	T                  *testing.T
	phone, tablet, eve *harness.REST // phone and tablet are bob's
}

const (
	MarkerAcked   = "marker-acked-by-all"
	markerUnread  = "marker-unread-of-deleted"
	markerProfile = "marker-profile"
	markerDevice  = "marker-device"
	markerVault   = "marker-vault"
	markerKept    = "marker-acked-by-one"
)

var erasedMarkers = []string{MarkerAcked, markerUnread, markerProfile, markerDevice, markerVault}

// Plant creates the users, and stores their markers.
func Plant(t *testing.T, s *harness.Server) *Planting {
	t.Helper()
	d := &Director{T: t, Server: s}
	link := func(user, name string) *harness.REST {
		_, token := d.link(user, name)
		return harness.NewREST(s.Address, token)
	}
	for user, name := range map[string]string{"alice": "Alice", "bob": "Bob", "eve": markerProfile} {
		d.Post("/v1/users", map[string]any{"user": user, "name": name, "password": harness.Password})
	}
	alice := link("alice", "phone")
	p := &Planting{T: t, phone: link("bob", "phone"), tablet: link("bob", "tablet"), eve: link("eve", markerDevice)}
	for _, m := range [][2]string{{"bob", MarkerAcked}, {"bob", markerKept}, {"eve", markerUnread}} {
		// Twice, because a sector's trailer may split one copy in the log.
		payload := base64.StdEncoding.EncodeToString([]byte(m[1] + m[1]))
		p.call(alice, "POST", "/v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":%q}`, harness.NewID(), m[0], payload), nil)
	}
	p.call(p.eve, "PUT", "/v1/vault", harness.JSON(harness.WireVault{Header: []byte(markerVault + markerVault)}), nil)
	return p
}

func (p *Planting) call(c *harness.REST, method, path, body string, out any) {
	p.T.Helper()
	harness.Eventually(p.T, method+" "+path, func() error { return c.Call(p.T.Context(), method, path, body, out) })
}

// seqOf returns the seq of the message with the marker, which the device must have.
func (p *Planting) seqOf(c *harness.REST, marker string) string {
	p.T.Helper()
	var page harness.MessagePage
	p.call(c, "GET", "/v1/messages", "", &page)
	frames, err := page.Frames()
	if err != nil {
		p.T.Fatal(err)
	}
	for _, f := range frames {
		if f.Deliver != nil && bytes.Contains(f.Deliver.Payload, []byte(marker)) {
			return fmt.Sprint(f.Deliver.Seq)
		}
	}
	p.T.Fatalf("no message has %s: %s", marker, page.Messages)
	return ""
}

// Remove acks MarkerAcked on both of bob's devices and markerKept only on his phone, and deletes eve's account.
func (p *Planting) Remove() {
	p.T.Helper()
	p.call(p.phone, "POST", "/v1/messages/ack", fmt.Sprintf(`{"seq":%q}`, p.seqOf(p.phone, markerKept)), nil)
	p.call(p.tablet, "POST", "/v1/messages/ack", fmt.Sprintf(`{"seq":%q}`, p.seqOf(p.tablet, MarkerAcked)), nil)
	p.call(p.eve, "DELETE", "/v1/users/eve", fmt.Sprintf(`{"password":%q}`, harness.Password), nil)
}

// WantKept checks that the message with markerKept is still queued for bob's tablet, which has not acked it.
func (p *Planting) WantKept() {
	p.T.Helper()
	p.seqOf(p.tablet, markerKept)
}

// AwaitOnDisk waits until the markers are in the files of the log and the store.
func (p *Planting) AwaitOnDisk(s *harness.Server) {
	p.T.Helper()
	harness.Eventually(p.T, "the markers are in the log and the store", func() error {
		inLog, logErr := MarkersIn(filepath.Join(s.DataDir(), "log"))
		inStore, storeErr := MarkersIn(filepath.Join(s.DataDir(), "store"))
		if len(inLog) == 0 || len(inStore) < len(erasedMarkers) {
			return fmt.Errorf("found only %v and %v", inLog, inStore)
		}
		return errors.Join(logErr, storeErr)
	})
}

// AwaitErased waits until an erasure has left no marker in the data directory.
func (p *Planting) AwaitErased(s *harness.Server) {
	p.T.Helper()
	searched, left := 0.0, errors.New("no erasure is done")
	harness.Within(p.T, 3*harness.WaitTimeout, "the markers are gone", func() error {
		if n, err := s.Measure(ErasuresDone); err == nil && n > searched {
			found, err := MarkersIn(s.DataDir())
			if searched, left = n, err; len(found) > 0 {
				left = fmt.Errorf("after %v erasures: %v", n, found)
			}
		}
		return left
	})
}

// MarkersIn maps each marker in erasedMarkers to the files below dir that contain the marker.
func MarkersIn(dir string) (map[string][]string, error) {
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
