package media

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/tus"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A gateway's link may be slow or charged.
func TestUploadLeavesAGatewayOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		file := n.upload("gateway", randomBytes(fileBytes))
		synctest.Wait()
		if times := n.nodes["gateway"].sent.Load() / fileBytes; times != 1 || n.copies(file) != 3 {
			t.Errorf("the gateway sent the file %d times, for %d copies", times, n.copies(file))
		}
	})
}

// The relay's own copy is neither needed nor enough.
func TestRelayedUploadNeedsAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.dial = func(_ context.Context, from, to string, _ int32) (net.Conn, error) {
			if to != "a" {
				time.Sleep(time.Millisecond) // a answers first
			}
			return n.pipe(from, to), nil
		}
		defer time.Sleep(time.Minute) // for the last dials
		n.nodes["a"].full.Store(true)
		n.upload("gateway", randomBytes(fileBytes))

		time.Sleep(time.Minute) // the idle tunnels close
		for name, node := range n.nodes {
			node.full.Store(name == "b" || name == "c")
		}
		_, f := n.nodes["gateway"].Upload(t.Context(), &storepb.MediaRow{Owner: "alice"}, bytes.NewReader(randomBytes(fileBytes)))
		if f.GetReason() != fault.ReasonDiskFull {
			t.Errorf("with space only on the relay, the fault is %v", f)
		}
	})
}

// Traffic between zones is charged. A client that leaves is no reason to avoid a node.
func TestDownloadStaysInItsZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		file := n.upload("c", randomBytes(fileBytes))
		synctest.Wait()
		crossed := func() int64 { return n.nodes["a"].sent.Load() + n.nodes["b"].sent.Load() }
		before := crossed()

		left, leave := context.WithCancel(t.Context())
		leave()
		if _, err := n.nodes["gateway"].replicas.peers.get(left, "c", file, 0); err == nil {
			t.Fatal("a download began for a client that had left")
		}
		n.download("gateway", file)
		if got := crossed() - before; got != 0 {
			t.Errorf("%d bytes crossed zones", got)
		}
	})
}

// Each client that stops reading keeps a window in memory.
func TestWindowsStayInTheirBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		var windows atomic.Int32
		n.dial = func(_ context.Context, from, to string, window int32) (net.Conn, error) {
			windows.Add(window)
			return n.pipe(from, to), nil
		}
		file := n.upload("c", randomBytes(fileBytes))
		for round := range 2 { // the second gets the windows that the first has released
			time.Sleep(time.Minute) // the idle tunnels close
			windows.Store(0)
			var stalled []io.Closer
			for range wideDownloads + 3 {
				content := n.nodes["gateway"].Open(t.Context(), file)
				stalled = append(stalled, content)
				if _, err := content.Read(make([]byte, 1)); err != nil {
					t.Error(err)
				}
			}
			if got := windows.Load(); got != wideDownloads*wideWindow+3*narrowWindow {
				t.Errorf("in round %d the windows have %d bytes", round, got)
			}
			for _, content := range stalled {
				_ = content.Close()
			}
		}
	})
}

// Every node serves every file, and continues every resumable upload, while one link is broken.
func TestBrokenLinkStopsNoTransfer(t *testing.T) {
	for _, link := range [][2]string{{"a", "b"}, {"gateway", "a"}, {"c", "gateway"}} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t)
			n.cut(link[0], link[1])
			for uploader := range n.nodes {
				began := time.Now()
				file := n.upload(uploader, randomBytes(1000))
				if waited := time.Since(began); waited > 0 {
					t.Errorf("without the link %v, an upload on %s waited %v", link, uploader, waited)
				}
				for node := range n.nodes {
					n.download(node, file)
				}
			}

			id, _, f := n.nodes[link[0]].CreateResumable(t.Context(), &storepb.MediaRow{Owner: "alice"}, fileBytes, "")
			if f != nil {
				t.Fatal(f)
			}
			state, f := n.nodes[link[1]].Resume(tus.Request{Action: tus.Append, ID: id, Owner: "alice"}, bytes.NewReader(randomBytes(fileBytes)))
			if f != nil || !state.JustStored {
				t.Errorf("without the link %v, a resumable upload is at %+v: %v", link, state, f)
			}
			synctest.Wait() // for the third copy: net/http lingers after a request that is cut off
		})
	}
}
