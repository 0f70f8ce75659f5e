package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/client/internal/filecrypt"
)

const (
	// singleRequestBytes is the largest file that goes in one request. Sending it again
	// costs little more than the extra round trips of a resumable upload.
	singleRequestBytes = 128 << 10
	// lostAfter is how many times in a row the server may call a resumable upload
	// unavailable before the client begins another. Its bytes are on one node only.
	lostAfter = 3

	abandonTimeout = 2 * time.Second
	tusVersion     = "1.0.0"
)

var uploadTypes = map[Kind]string{KindImage: "image", KindVideo: "video", KindAudio: "audio", KindDocument: "document"}

var errFileChanged = errors.New("the file changed during the upload, or is shorter than its size")

// upload is the state of one file's upload across attempts.
type upload struct {
	// immutable
	data                    io.ReaderAt
	layout                  filecrypt.Layout
	kind, name, contentType string // what the server is told
	progress                Progress

	// of the bytes that were produced so far; one uploadBody at a time uses them
	sum  hash.Hash
	tags [][filecrypt.TagSize]byte

	location    string // path of the resumable upload, once it exists
	furthest    int64  // the highest offset that the server has confirmed
	unavailable int
	id          string // the media id, once the server has the file
}

// uploadFile sends an attachment's bytes, and returns their media id and hash.
func (c *Client) uploadFile(ctx context.Context, a *Attachment, key []byte) (id, sum string, err error) {
	u := &upload{data: a.Data, kind: uploadTypes[a.Kind], contentType: octetStream, progress: a.Progress, sum: sha256.New()}
	if a.Plain {
		u.name, u.contentType = a.Name, a.ContentType
	}
	if u.layout, err = filecrypt.New(key, a.Size); err != nil {
		return "", "", err
	}
	try := u.resume
	if u.layout.StoredSize() <= singleRequestBytes {
		try = u.post
	}
	err = c.transfer(ctx, try)
	if err != nil && u.location != "" {
		c.abandon(ctx, u.location)
	}
	if errors.Is(err, ErrPayloadTooLarge) && !a.Plain {
		err = fmt.Errorf("the file has %d bytes, and %d once it is encrypted: %w", a.Size, u.layout.StoredSize(), err)
	}
	return u.id, hex.EncodeToString(u.sum.Sum(nil)), err
}

// abandon tries to delete an unfinished upload, which would hold part of the user's quota
// until it expires.
func (c *Client) abandon(ctx context.Context, location string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()
	token, err := c.bearer(ctx, "")
	if err == nil {
		header := http.Header{"Authorization": {"Bearer " + token}, "Tus-Resumable": {tusVersion}}
		err = c.rest.nodes.each(ctx, true, func(ctx context.Context, b base) error {
			return c.rest.at(ctx, b, http.MethodDelete, location, header, nil, nil)
		})
	}
	if err != nil {
		c.log().Debug("cannot delete an unfinished upload", "err", err)
	}
}

// post uploads the file in one request.
func (u *upload) post(ctx context.Context, a *attempt) error {
	query := url.Values{"type": {u.kind}}
	if u.name != "" {
		query.Set("name", u.name)
	}
	resp, err := a.do(ctx, http.MethodPost, pathMedia+"?"+query.Encode(), http.Header{"Content-Type": {u.contentType}}, &uploadBody{upload: u, attempt: a})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var out struct {
		ID     string `json:"id"`
		SHA256 string `json:"sha256"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, restBody)).Decode(&out); err != nil {
		return noAnswer{fmt.Errorf("read the response: %w", err)}
	}
	u.id = out.ID
	return u.verify(out.SHA256)
}

func (u *upload) verify(sum string) error {
	if !isMediaID(u.id) {
		return fmt.Errorf("%w: the upload got no media id", ErrProtocol)
	}
	if sum != hex.EncodeToString(u.sum.Sum(nil)) {
		return fmt.Errorf("%w: the server stored other bytes than were sent", ErrMediaDamaged)
	}
	return nil
}

// resume sends what the server lacks by tus 1.0, and then checks the server's hash.
func (u *upload) resume(ctx context.Context, a *attempt) error {
	if u.id == "" {
		if err := u.sendRest(ctx, a); err != nil {
			return err
		}
	}
	if !isMediaID(u.id) {
		return u.verify("")
	}
	resp, err := a.do(ctx, http.MethodHead, pathMedia+"/"+u.id, nil, nil)
	if err != nil {
		return err
	}
	resp.Body.Close()
	return u.verify(hashOf(resp))
}

func (u *upload) sendRest(ctx context.Context, a *attempt) error {
	var offset int64
	var err error
	if u.location == "" {
		err = u.create(ctx, a)
	} else {
		offset, err = u.call(ctx, a, http.MethodHead, http.Header{}, nil)
	}
	if err != nil || u.id != "" {
		return err
	}
	header := http.Header{"Content-Type": {"application/offset+octet-stream"}, "Upload-Offset": {strconv.FormatInt(offset, 10)}}
	_, err = u.call(ctx, a, http.MethodPatch, header, &uploadBody{upload: u, attempt: a, offset: offset})
	if err == nil && u.id == "" {
		return noAnswer{errors.New("the server took only part of the file")}
	}
	return err
}

func (u *upload) create(ctx context.Context, a *attempt) error {
	encode := func(value string) string { return base64.StdEncoding.EncodeToString([]byte(value)) }
	metadata := "type " + encode(u.kind)
	if u.name != "" {
		metadata += ",name " + encode(u.name) + ",filetype " + encode(u.contentType)
	}
	resp, err := a.do(ctx, http.MethodPost, pathUploads, http.Header{
		"Tus-Resumable": {tusVersion}, "Upload-Length": {strconv.FormatInt(u.layout.StoredSize(), 10)}, "Upload-Metadata": {metadata},
	}, nil)
	if err != nil {
		return err
	}
	resp.Body.Close()
	location, err := resp.Location()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	// Only the upload's id is kept, so that it can continue at any node.
	u.location, u.unavailable = pathUploads+"/"+path.Base(location.EscapedPath()), 0
	return nil
}

// call makes a request about the resumable upload, and returns the server's offset.
func (u *upload) call(ctx context.Context, a *attempt, method string, header http.Header, body *uploadBody) (int64, error) {
	header.Set("Tus-Resumable", tusVersion)
	resp, err := a.do(ctx, method, u.location, header, body)
	if err != nil {
		return 0, u.refused(a.status, err)
	}
	resp.Body.Close()
	offset, err := strconv.ParseInt(resp.Header.Get("Upload-Offset"), 10, 64)
	if produced := int64(len(u.tags)) * (filecrypt.SegmentSize + u.layout.Overhead()); err != nil || offset < 0 || offset > min(produced, u.layout.StoredSize()) {
		return 0, fmt.Errorf("%w: Upload-Offset is missing, or beyond what was sent", ErrProtocol)
	}
	if offset > u.furthest {
		u.furthest, u.unavailable, a.advanced = offset, 0, true
	}
	u.id = resp.Header.Get("Rookery-Media-Id")
	return offset, nil
}

// refused decides how the upload continues after a refusal. A noAnswer gets another attempt.
func (u *upload) refused(status int, err error) error {
	switch status {
	case http.StatusNotFound, http.StatusGone:
		u.location = ""
		return noAnswer{err}
	case http.StatusBadRequest, http.StatusConflict, http.StatusLocked: // the body stalled, or an earlier request still runs
		return noAnswer{err}
	case http.StatusServiceUnavailable:
		if u.unavailable++; u.unavailable == lostAfter {
			u.location = ""
		}
	}
	return err
}

// hashOf returns the SHA-256 in a download's ETag, which a proxy may have made weak.
func hashOf(resp *http.Response) string {
	return strings.Trim(strings.TrimPrefix(resp.Header.Get("Etag"), "W/"), `"`)
}

// segment returns segment i as it is stored. It refuses bytes that differ from an earlier
// attempt's: two ciphertexts under one nonce would give the server their plaintext.
func (u *upload) segment(i int64, buffer []byte) ([]byte, error) {
	buffer = buffer[:u.layout.PlainSize(i)]
	if err := readAt(u.data, buffer, i*filecrypt.SegmentSize); err != nil {
		return nil, err
	}
	stored := u.layout.Seal(i, buffer)
	var tag [filecrypt.TagSize]byte
	copy(tag[:], stored[len(buffer):])
	if i == int64(len(u.tags)) {
		u.tags = append(u.tags, tag)
		_, _ = u.sum.Write(stored) // never fails
	} else if u.tags[i] != tag {
		return nil, errFileChanged
	}
	return stored, nil
}

// uploadBody is a request's body: the stored bytes from an offset on.
type uploadBody struct {
	upload  *upload
	attempt *attempt

	mu      sync.Mutex // net/http may still read after the request has returned
	offset  int64
	buffer  []byte
	unread  []byte // the rest of the current segment
	stopped bool
	err     error // of the file
}

func (b *uploadBody) left() int64 { return b.upload.layout.StoredSize() - b.offset }

func (b *uploadBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.left() == 0:
		return 0, io.EOF
	case b.stopped:
		return 0, io.ErrClosedPipe
	case len(b.unread) == 0:
		size := filecrypt.SegmentSize + b.upload.layout.Overhead()
		if b.buffer == nil {
			b.buffer = make([]byte, size)
		}
		if b.unread, b.err = b.upload.segment(b.offset/size, b.buffer); b.err != nil {
			return 0, b.err
		}
		b.unread = b.unread[b.offset%size:]
	}
	n := copy(p, b.unread)
	b.unread, b.offset = b.unread[n:], b.offset+int64(n)
	b.attempt.moved()
	if b.upload.progress != nil {
		b.upload.progress(b.offset, b.upload.layout.StoredSize())
	}
	return n, nil
}

// stop ends the reading, and returns the error if the file could not be read.
func (b *uploadBody) stop() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped = true
	return b.err
}
