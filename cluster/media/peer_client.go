package media

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/files"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	// peerTimeout is how long a node may take to accept a tunnel or to begin a download.
	peerTimeout = 3 * time.Second
	// avoidFor is how long downloads prefer other nodes to one that did not answer.
	avoidFor = 30 * time.Second
	// offerBatch is how many names one offer has.
	offerBatch = 1024
)

// A download moves at most one window in a round trip, and a slow client keeps that much in
// memory. So only wideDownloads at a time get the wide window. See BenchmarkFarDownload.
const (
	wideWindow    = 4 << 20
	narrowWindow  = 256 << 10
	wideDownloads = 16
)

func (p *peers) newTransport(window int32) *http.Transport {
	return &http.Transport{
		DisableCompression: true, MaxIdleConnsPerHost: 16, IdleConnTimeout: limits.MediaStall / 2,
		// The host of a URL is a node's id. It is never resolved.
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, peerTimeout)
			defer cancel()
			node, _, _ := strings.Cut(address, ":")
			conn, err := p.replicas.cfg.Tunnel(ctx, node, window)
			if err != nil {
				return nil, err
			}
			return stallConn{conn}, nil
		},
	}
}

// stallConn fails once it has been neither read nor written for limits.MediaStall.
type stallConn struct{ net.Conn }

func (c stallConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(limits.MediaStall)) // if it is closed, so is the read
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(limits.MediaStall)) // if it is closed, so is the write
	return c.Conn.Write(p)
}

// call makes one request. The caller must close the body that it returns.
func (p *peers) call(ctx context.Context, node, method, path string, body io.Reader, length int64) (io.ReadCloser, error) {
	return p.callOver(ctx, p.wide, node, method, path, body, length)
}

func (p *peers) callOver(ctx context.Context, tunnels *http.Transport, node, method, path string, body io.Reader, length int64) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+path, body)
	if err != nil {
		return nil, err
	}
	req.ContentLength = length
	resp, err := tunnels.RoundTrip(req)
	if err != nil {
		if callerLeft := errors.Is(context.Cause(ctx), context.Canceled); !callerLeft {
			p.failedAt.Store(node, time.Now())
		}
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 1024))
	if resp.StatusCode == http.StatusInsufficientStorage {
		return nil, files.ErrNoSpace
	}
	if resp.StatusCode == http.StatusNotFound && method == http.MethodGet {
		return nil, fmt.Errorf("%s: %w", resp.Status, fs.ErrNotExist)
	}
	return nil, fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(text)))
}

func (p *peers) failedLately(node string) bool {
	at, ok := p.failedAt.Load(node)
	return ok && time.Since(at.(time.Time)) < avoidFor
}

// reachableFirst moves the nodes that have lately failed to the end.
func (p *peers) reachableFirst(nodes []string) []string {
	var reachable, failed []string
	for _, node := range nodes {
		if p.failedLately(node) {
			failed = append(failed, node)
		} else {
			reachable = append(reachable, node)
		}
	}
	return append(reachable, failed...)
}

// putPath says what a put asks of the node.
type putPath string

const (
	oneCopy  putPath = "/files/"  // sync the file
	majority putPath = "/relays/" // have a majority of its homes sync it
)

// put sends the file, and returns nil once the node has done what the path asks.
func (p *peers) put(ctx context.Context, node string, path putPath, file *storepb.MediaFile, content *io.SectionReader) error {
	body, err := p.call(ctx, node, http.MethodPut, string(path)+file.GetName()+"?sha256="+hex.EncodeToString(file.GetSha256()), content, content.Size())
	if err != nil {
		return err
	}
	return body.Close()
}

// reserveWindow chooses the tunnels for a download of so many bytes. The caller must call
// release once, when the download has ended.
func (p *peers) reserveWindow(size int64) (tunnels *http.Transport, release func()) {
	if size <= narrowWindow {
		return p.wide, func() {} // it cannot fill the window, and a wide tunnel is more likely to be open
	}
	select {
	case p.wideSlots <- struct{}{}:
		return p.wide, func() { <-p.wideSlots }
	default:
		return p.narrow, func() {}
	}
}

// get reads the node's copy from an offset on.
func (p *peers) get(ctx context.Context, node string, file *storepb.MediaFile, offset int64) (io.ReadCloser, error) {
	tunnels, release := p.reserveWindow(int64(file.GetSize()) - offset)
	ctx, cancel := context.WithCancelCause(ctx)
	end := sync.OnceFunc(func() {
		cancel(nil)
		release()
	})

	defer time.AfterFunc(peerTimeout, func() { cancel(context.DeadlineExceeded) }).Stop()
	body, err := p.callOver(ctx, tunnels, node, http.MethodGet, "/files/"+file.GetName()+"?offset="+strconv.FormatInt(offset, 10), nil, 0)
	if err != nil {
		end()
		return nil, fmt.Errorf("node %s: %w", node, err)
	}
	return download{body, end}, nil
}

// download is a response body that ends its context and releases its window when it is closed.
type download struct {
	io.ReadCloser
	end func()
}

func (d download) Close() error {
	defer d.end()
	return d.ReadCloser.Close()
}

// check has the node compare its copy with the file's record.
func (p *peers) check(ctx context.Context, node, name string) error {
	body, err := p.call(ctx, node, http.MethodPost, "/files/"+name+"/check", nil, 0)
	if err != nil {
		return err
	}
	return body.Close()
}

// offer tells the node of files that belong on it, and returns those that it has not confirmed.
func (p *peers) offer(ctx context.Context, node string, names []string) (lacking []string, err error) {
	for batch := range slices.Chunk(names, offerBatch) {
		unconfirmed := batch
		if err == nil {
			var answer []string
			if answer, err = p.offerOnce(ctx, node, batch); err == nil {
				unconfirmed = answer
			}
		}
		lacking = append(lacking, unconfirmed...)
	}
	if err != nil {
		err = fmt.Errorf("offer files to node %s: %w", node, err)
	}
	return lacking, err
}

func (p *peers) offerOnce(ctx context.Context, node string, names []string) ([]string, error) {
	text := strings.NewReader(strings.Join(names, "\n"))
	body, err := p.call(ctx, node, http.MethodPost, "/offers", text, text.Size())
	if err != nil {
		return nil, err
	}
	defer body.Close()
	answer, err := io.ReadAll(io.LimitReader(body, offerBytes))
	return strings.Fields(string(answer)), err
}
