package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/client/internal/filecrypt"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

// ReadMedia downloads a file into memory, decrypts it, and returns it if it matches its
// pointer; otherwise the error is ErrMediaDamaged. The sender chooses the size, so look at
// it first. A download resumes after an interruption as Upload does. p may be nil.
func (c *Client) ReadMedia(ctx context.Context, m *contentpb.Media, p Progress) ([]byte, error) {
	var file bytes.Buffer
	if err := c.downloadFile(ctx, m, &file, p); err != nil {
		return nil, fmt.Errorf("client: download: %w", err)
	}
	return file.Bytes(), nil
}

// DownloadMedia returns a plain upload, such as a profile's picture, checked against the
// server's hash. A file of more than limit bytes gets ErrPayloadTooLarge.
func (c *Client) DownloadMedia(ctx context.Context, id string, limit int64, p Progress) ([]byte, error) {
	if !isMediaID(id) {
		return nil, fmt.Errorf("client: download: %w", errMediaID)
	}
	m := &contentpb.Media{Id: id}
	err := c.transfer(ctx, func(ctx context.Context, a *attempt) error {
		// Unlike a HEAD, a GET explains a refusal.
		resp, err := a.do(ctx, http.MethodGet, pathMedia+"/"+id, http.Header{"Range": {"bytes=0-0"}}, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		size := resp.ContentLength
		if resp.StatusCode == http.StatusPartialContent {
			_, err = fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes 0-0/%d", &size)
		}
		if err != nil || size < 0 {
			return fmt.Errorf("%w: the response does not give the file's size", ErrProtocol)
		}
		if size > limit {
			return fmt.Errorf("%w: the file has %d bytes, and the limit is %d", ErrPayloadTooLarge, size, limit)
		}
		m.Size, m.Sha256 = uint64(size), hashOf(resp)
		_, _ = io.CopyN(io.Discard, resp.Body, 2) // to the end, which keeps the connection
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("client: download: %w", err)
	}
	return c.ReadMedia(ctx, m, p)
}

// download is the state of one file's download across attempts.
type download struct {
	id       string
	layout   filecrypt.Layout
	to       io.Writer
	progress Progress

	offset  int64 // stored bytes received
	sum     hash.Hash
	index   int64  // of the segment that is being received
	segment []byte // as much of it as has arrived
}

// downloadFile writes a file's plaintext to w. After an error, what it wrote must be discarded.
func (c *Client) downloadFile(ctx context.Context, m *contentpb.Media, w io.Writer, p Progress) error {
	if err := checkPointer(m); err != nil {
		return fmt.Errorf("%w: %w", ErrBadContent, err)
	}
	layout, err := filecrypt.New(m.GetKey(), int64(m.GetSize()))
	if err != nil {
		return err
	}
	d := &download{id: m.GetId(), layout: layout, to: w, progress: p, sum: sha256.New(), segment: make([]byte, 0, layout.PlainSize(0)+layout.Overhead())}
	if err := c.transfer(ctx, d.resume); err != nil {
		return err
	}
	if !strings.EqualFold(hex.EncodeToString(d.sum.Sum(nil)), m.GetSha256()) {
		return fmt.Errorf("%w: its hash differs", ErrMediaDamaged)
	}
	return nil
}

func (d *download) resume(ctx context.Context, a *attempt) error {
	header := http.Header{}
	if d.offset > 0 {
		header.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	}
	resp, err := a.do(ctx, http.MethodGet, pathMedia+"/"+d.id, header, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	total, start := d.layout.StoredSize(), d.offset
	if resp.StatusCode != http.StatusPartialContent { // a proxy may ignore the range
		start = 0
	}
	if resp.ContentLength >= 0 && start+resp.ContentLength != total {
		return fmt.Errorf("%w: it has %d bytes instead of %d", ErrMediaDamaged, start+resp.ContentLength, total)
	}
	if _, err := io.CopyN(io.Discard, resp.Body, d.offset-start); err != nil {
		return noAnswer{err}
	}
	for d.offset < total {
		have, want := len(d.segment), int(d.layout.PlainSize(d.index)+d.layout.Overhead())
		n, readErr := resp.Body.Read(d.segment[have:want])
		if n > 0 {
			a.moved()
			a.advanced = true
			if err := d.received(n, want); err != nil {
				return err
			}
		}
		if readErr != nil && d.offset < total {
			return noAnswer{fmt.Errorf("the download ended after %d of %d bytes: %w", d.offset, total, readErr)}
		}
	}
	return nil
}

// received takes n more bytes of a segment of want bytes, and writes the segment once it is whole.
func (d *download) received(n, want int) error {
	d.segment, d.offset = d.segment[:len(d.segment)+n], d.offset+int64(n)
	if d.progress != nil {
		d.progress(d.offset, d.layout.StoredSize())
	}
	if len(d.segment) < want {
		return nil
	}
	_, _ = d.sum.Write(d.segment) // never fails
	plain, err := d.layout.Open(d.index, d.segment)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrMediaDamaged, err)
	}
	d.index, d.segment = d.index+1, d.segment[:0]
	_, err = d.to.Write(plain)
	return err
}
