//go:build linux

package traffic

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// uploader uploads and deletes small files during the faults, and remembers the answers.
type uploader struct {
	servers []*harness.Server
	tokens  []string // one of each user
	rng     *rand.Rand
	problem func(format string, args ...any)

	// Owned by run until it returns.
	kept, deleted []upload
	last          string // the bytes of the last attempt
	confirmed     bool   // the last attempt
	repeated      int    // uploads with the bytes of an earlier attempt
}

// upload is an id that got 201.
type upload struct{ id, token, data string }

// CastUploader adds an uploader that calls these servers at random. It uploads the first file at once and never
// deletes it, so JudgeMedia has a file that must survive every fault, however few uploads succeed between the faults.
func (d *Director) CastUploader(servers ...*harness.Server) {
	d.uploader = &uploader{servers: servers, rng: rand.New(rand.NewPCG(d.RNG.Uint64(), 0)), problem: d.problem}
	for _, p := range d.Phones {
		if p.Me.N == 1 {
			d.uploader.tokens = append(d.uploader.tokens, p.token)
		}
	}

	harness.Eventually(d.T, "the first upload", func() error {
		d.uploader.upload(d.T.Context(), d.uploader.randomFile(), 0)
		if !d.uploader.confirmed {
			return errors.New("no node confirmed it")
		}
		return nil
	})
}

func (u *uploader) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(u.rng.IntN(100)) * time.Millisecond):
		}
		switch n := u.rng.IntN(8); {
		case n < 2 && len(u.kept) > 1 && u.confirmed: // or else a stopped node would make it forget every id
			u.delete(ctx)
		case n == 2: // perhaps an interrupted upload, or a file that is being deleted
			u.upload(ctx, u.last, 1)
		case n == 3:
			u.upload(ctx, u.kept[u.rng.IntN(len(u.kept))].data, 1)
		default:
			u.upload(ctx, u.randomFile(), 0)
		}
	}
}

// randomFile returns unique bytes of up to two blocks.
func (u *uploader) randomFile() string {
	return fmt.Sprint(u.rng.Uint64()) + string(harness.RandomFile(1, u.rng.IntN(1<<(8+u.rng.IntN(10)))))
}

func (u *uploader) upload(ctx context.Context, data string, repeated int) {
	var answer harness.Uploaded
	token := u.tokens[u.rng.IntN(len(u.tokens))]
	if u.last = data; u.attempt(ctx, token, "POST", "/v1/media", data, &answer) {
		u.kept = append(u.kept, upload{answer.ID, token, data})
		u.repeated += repeated
	}
}

// delete forgets an id whose deletion has no clear answer. If it still exists, a lookup lists it.
func (u *uploader) delete(ctx context.Context) {
	i := 1 + u.rng.IntN(len(u.kept)-1)
	chosen := u.kept[i]
	u.kept, u.last = slices.Delete(u.kept, i, i+1), chosen.data
	if u.attempt(ctx, chosen.token, "DELETE", "/v1/media/"+chosen.id, "", nil) {
		u.deleted = append(u.deleted, upload{id: chosen.id, token: chosen.token})
	}
}

// attempt reports whether a node confirmed a call.
func (u *uploader) attempt(ctx context.Context, token, method, path, body string, answer any) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	node := harness.NewREST(u.servers[u.rng.IntN(len(u.servers))].Address, token)
	defer node.HTTP.CloseIdleConnections()
	err := node.Call(ctx, method, path, body, answer)
	if p := (harness.Problem{}); errors.As(err, &p) && !p.Retryable {
		u.problem("%s %s: %v", method, path, err)
	}
	u.confirmed = err == nil
	return u.confirmed
}

// JudgeMedia checks every id after the faults, once the uploader has stopped.
func (d *Director) JudgeMedia() {
	d.T.Helper()
	u, clients, checked := d.uploader, map[string]harness.MediaClient{}, map[string]bool{}
	for _, token := range u.tokens {
		clients[token] = d.Server.MediaClient(token)
	}
	for _, up := range u.kept {
		checked[up.id] = true
		awaitFile(clients[up.token], up.id, http.StatusOK, fmt.Sprintf("%x", sha256.Sum256([]byte(up.data))))
	}
	for _, up := range u.deleted {
		awaitFile(clients[up.token], up.id, http.StatusNotFound, "")
	}
	unanswered := 0
	for _, c := range clients {
		for _, listed := range listFiles(c) {
			if !checked[listed.ID] {
				unanswered++
				awaitFile(c, listed.ID, http.StatusOK, listed.SHA256)
			}
		}
	}
	d.T.Logf("media: %d ids kept, %d deleted, %d uploads of repeated bytes, %d ids listed after a call without an answer", len(u.kept), len(u.deleted), u.repeated, unanswered)
}

// awaitFile downloads an id, which must give the status, and with 200 the bytes of that hash. It
// retries only while the node is busy or unavailable.
func awaitFile(c harness.MediaClient, id string, status int, hash string) {
	c.T.Helper()
	harness.Eventually(c.T, "a download of "+id, func() error {
		response, err := c.Request(c.T.Context(), "GET", "/v1/media/"+id, "")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		data, err := io.ReadAll(response.Body)
		switch got := response.StatusCode; {
		case err != nil:
			return err
		case got == http.StatusTooManyRequests || got >= http.StatusInternalServerError:
			return fmt.Errorf("%s: %s", response.Status, data)
		case got != status || got == http.StatusOK && fmt.Sprintf("%x", sha256.Sum256(data)) != hash:
			c.T.Errorf("%s gives %s with %d bytes, want %d %s", id, response.Status, len(data), status, hash)
		}
		return nil
	})
}

// listFiles returns every upload that a lookup finds.
func listFiles(c harness.MediaClient) (all []harness.Uploaded) {
	c.T.Helper()
	for path := "/v1/media"; ; {
		var page struct {
			Media []harness.Uploaded
			Next  string
		}
		harness.Eventually(c.T, "a lookup", func() error { return c.Call(c.T.Context(), "GET", path, "", &page) })
		if all = append(all, page.Media...); page.Next == "" {
			return all
		}
		path = "/v1/media?after=" + page.Next
	}
}
