package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"
)

const (
	pathMedia   = "/v1/media"
	pathUploads = "/v1/uploads"
	octetStream = "application/octet-stream"
)

// Reasons of the media calls, in Error.Reason.
const (
	ReasonMediaQuota = "media_quota"
	ReasonDiskFull   = "disk_full"
	ReasonFileLost   = "file_lost"
)

// Errors of files.
var (
	// ErrMediaDamaged: a file does not match its pointer's size, hash or key.
	ErrMediaDamaged = errors.New("the file is damaged, or is not the one that was sent")
	// ErrBadImage: an image cannot be decoded, or is too large to decode. KindDocument
	// sends it as it is.
	ErrBadImage = errors.New("the file cannot be sent as an image")
	// ErrMayHoldLocation: the metadata of a photo or recording cannot be removed, as that of a
	// camera's raw file or a damaged video. Nothing was uploaded. KindDocument sends it as it is.
	ErrMayHoldLocation = errors.New("the file may record where it was made, and that cannot be removed")
)

// Progress reports how many of a transfer's bytes are done, counted as they travel. After
// an interruption, done may decrease. It is called often, on any goroutine, one call at a
// time, and never after the transfer has returned.
type Progress func(done, total int64)

// mediaID admits only ids that are one segment of a path, because ids come from other users.
var mediaID = regexp.MustCompile(`^m_[0-9A-Za-z_-]{1,126}$`)

func isMediaID(id string) bool { return mediaID.MatchString(id) }

var errMediaID = fmt.Errorf("%w: id: is not a media id", ErrInvalidArgument)

func (c *Client) callMedia(ctx context.Context, what, method, id, suffix string, out any) error {
	if !isMediaID(id) {
		return fmt.Errorf("client: %s: %w", what, errMediaID)
	}
	return c.call(ctx, what, method, pathMedia+"/"+id+suffix, nil, out)
}

// MediaLink returns a URL that serves a file without a token. An encrypted file is
// served encrypted.
func (c *Client) MediaLink(ctx context.Context, id string) (url string, expires time.Time, err error) {
	var out struct {
		URL       string    `json:"url"`
		ExpiresAt time.Time `json:"expiresAt"`
	}
	err = c.callMedia(ctx, "media link", http.MethodPost, id, "/links", &out)
	return out.URL, out.ExpiresAt, err
}

// RenewMedia restarts a media id's time to live. Anyone who has the id may do so.
func (c *Client) RenewMedia(ctx context.Context, id string) (expires time.Time, err error) {
	var out struct {
		ExpiresAt time.Time `json:"expiresAt"`
	}
	err = c.callMedia(ctx, "renew media", http.MethodPost, id, "/renew", &out)
	return out.ExpiresAt, err
}

// DeleteMedia ends one of the user's uploads, also for everyone it was forwarded to.
func (c *Client) DeleteMedia(ctx context.Context, id string) error {
	return c.callMedia(ctx, "delete media", http.MethodDelete, id, "", nil)
}

// Forward returns a draft that repeats a message's kind and payload in another
// conversation. A file is not uploaded again, so Forward returns
// ErrNotFound if its id has expired or was deleted. The file keeps any location that it has.
func (c *Client) Forward(ctx context.Context, to Conversation, kind Kind, payload []byte) (Draft, error) {
	content, err := ParseContent(kind, payload)
	switch {
	case kind == KindControl:
		err = fmt.Errorf("client: forward: %w: a control message cannot be forwarded", ErrBadContent)
	case content.GetMedia() != nil:
		_, err = c.RenewMedia(ctx, content.GetMedia().GetId())
	}
	if err != nil {
		return Draft{}, err
	}
	return Draft{To: to, Kind: kind, Payload: slices.Clone(payload)}, nil
}
