package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"mime"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rookery-im/rookery/client/internal/filecrypt"
	"github.com/rookery-im/rookery/client/internal/geotag"
	"github.com/rookery-im/rookery/client/internal/picture"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

const captionBytes = 8 << 10

// Attachment is a file to upload. Only Path, or Data and Size, is needed.
type Attachment struct {
	// Path names a regular file. Without it, the file is the first Size bytes of Data.
	// The bytes must not change during the upload.
	Path string
	Data io.ReaderAt
	Size int64

	// Kind is KindImage, KindVideo, KindAudio or KindDocument, and chooses the server's
	// size limit. If it is zero, the file's content decides. An image is turned upright,
	// reduced, stripped of metadata and given a thumbnail. HEIC and AVIF photos, and MP4, M4A
	// and QuickTime recordings, lose their metadata, and other photos and videos that may record a place
	// get ErrMayHoldLocation. With KindDocument, a file is sent as it is, with any location.
	Kind Kind
	// Name and ContentType default to what the path and the content suggest.
	Name, ContentType string
	// Caption has at most 8 KiB.
	Caption string
	// Width, Height, Duration and Thumbnail describe a file that is not an image. The
	// thumbnail is a JPEG file of at most 16 KiB and 512 pixels a side. It loses its metadata.
	Width, Height int
	Duration      time.Duration
	Thumbnail     []byte

	// Plain uploads the file without encryption, so that its id alone gives access. Profile
	// pictures and group icons need that.
	Plain bool
	// Progress may be nil.
	Progress Progress
}

// Attach uploads a file, and returns the draft of a message that points to it.
//
// # Images
//
// A JPEG, PNG or WebP image is rotated according to its EXIF orientation, and re-encoded as a JPEG or PNG of
// at most 15 MiB. It is reduced to 2,048 pixels on its long side. A panorama or a long screenshot
// keeps up to 1,080 pixels on its short side, and 30,000 on its long side. The thumbnail has 128 pixels a side.
// The ICC profile is kept without its text tags. PNG's colour chunks are kept too.
// CMYK becomes sRGB, and an HDR gain map is lost.
// An animation, or a still GIF that needs no resizing, loses only its metadata.
// All this also applies if Kind is set to KindVideo or KindAudio.
//
// An image gets [ErrBadImage] if it is damaged, is larger than 128 MiB, or needs more than 1 GiB to
// decode. So does a JPEG with arithmetic coding or 12-bit samples. A client converts one image at a time.
// Converting a JPEG of 108 megapixels takes about 175 MB of memory in addition to the file. A progressive JPEG takes
// five times as much.
//
// # Other photos and recordings
//
// A HEIC or AVIF photo is sent as a document with the same pixels. Its EXIF, its XMP and a motion
// photo's video are overwritten. MP4, M4A, 3GP and QuickTime files keep their picture and sound,
// and any coordinates that a camera has written into the picture or sound.
// The following parts are overwritten: tags (including a song's title and cover), vendor data, subtitles, metadata
// tracks, and data that no track refers to.
// A file of these formats that cannot be parsed gets [ErrMayHoldLocation].
//
// The following files also get that error, unless Kind is KindDocument:
//
//   - TIFF, raw photos, JPEG XL, JPEG 2000, Photoshop, AVI, AVCHD, MPEG-TS, MPEG-PS, MXF, Windows Media and FLV;
//   - WebM, Matroska, MP3, Ogg, FLAC, WAV, AIFF and CAF, if the first or last MiB has a location tag;
//   - a photo or video of an unknown format.
//
// # Transfers
//
// Above 128 KiB an upload uses tus. It resumes within the call, but not after a restart of the program.
// A download resumes with HTTP range requests. Uploads and downloads try the next node after an error or 45 s without a
// byte, and fail after seven rounds without progress.
func (c *Client) Attach(ctx context.Context, to Conversation, a Attachment) (Draft, error) {
	if err := to.check("send.to"); err != nil {
		return Draft{}, fmt.Errorf("client: upload: %w", err)
	}
	m, kind, err := c.Upload(ctx, a)
	if err != nil {
		return Draft{}, err
	}
	return ContentDraft(to, kind, &contentpb.Content{Body: &contentpb.Content_Media{Media: m}})
}

// Upload encrypts a file with a new key while it uploads it, and returns the file's
// pointer and kind. It resumes after an interruption, at another node if need be, and
// gives up once every node has failed seven times without progress (about 30 s).
//
// Encryption adds 16 bytes for each 64 KiB, and the server's limit applies to the result.
// A file of exactly the limit therefore gets ErrPayloadTooLarge.
func (c *Client) Upload(ctx context.Context, a Attachment) (*contentpb.Media, Kind, error) {
	m, err := c.uploadAttachment(ctx, &a)
	if err != nil {
		return nil, 0, fmt.Errorf("client: upload: %w", err)
	}
	return m, a.Kind, nil
}

func (c *Client) uploadAttachment(ctx context.Context, a *Attachment) (*contentpb.Media, error) {
	if err := a.check(); err != nil {
		return nil, err
	}
	var err error
	if a.Thumbnail, err = picture.CleanThumbnail(a.Thumbnail); err != nil {
		return nil, fmt.Errorf("%w: Thumbnail: %w", ErrInvalidArgument, err)
	}
	if a.Path != "" {
		info, err := os.Stat(a.Path) // before Open, which would wait at a named pipe
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%w: %q is not a regular file", ErrInvalidArgument, a.Path)
		}
		file, err := os.Open(a.Path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		a.Data, a.Size, a.Name = file, info.Size(), cmp.Or(a.Name, filepath.Base(a.Path))
	}
	a.Name = safeFileName(a.Name)
	if err := c.prepareFile(a); err != nil {
		return nil, err
	}
	m := &contentpb.Media{
		ContentType: a.ContentType, Size: uint64(a.Size), Name: a.Name, Caption: a.Caption, Thumbnail: a.Thumbnail,
		Width: uint32(a.Width), Height: uint32(a.Height), DurationMs: uint32(a.Duration.Milliseconds()),
	}
	if !a.Plain {
		m.Key = make([]byte, filecrypt.KeySize)
		_, _ = rand.Read(m.Key) // never fails
	}
	m.Id, m.Sha256, err = c.uploadFile(ctx, a, m.GetKey())
	return m, err
}

// prepareFile sets the attachment's Kind if the caller set none. It also removes location metadata from the file,
// unless the caller set KindDocument.
func (c *Client) prepareFile(a *Attachment) error {
	unchanged := a.Kind == KindDocument
	isImage, err := a.detect()
	switch {
	case err != nil, unchanged:
		return err
	case isImage, a.Kind == KindImage:
		c.converting.Lock()
		defer c.converting.Unlock()
		return a.convertImage()
	}
	return a.removeLocation()
}

func (a *Attachment) check() error {
	var fault string
	switch {
	case (a.Path == "") == (a.Data == nil):
		fault = "give either Path or Data"
	case a.Size < 0:
		fault = "Size: must not be negative"
	case a.Kind != 0 && uploadTypes[a.Kind] == "":
		fault = "Kind: must be an image, a video, audio or a document"
	case len(a.Caption) > captionBytes || !utf8.ValidString(a.Caption):
		fault = fmt.Sprintf("Caption: must be UTF-8 of at most %d bytes", captionBytes)
	case min(a.Width, a.Height) < 0 || max(a.Width, a.Height) > mediaSide:
		fault = fmt.Sprintf("Width and Height: must be from 0 to %d", mediaSide)
	case a.Duration < 0 || a.Duration.Milliseconds() > math.MaxUint32:
		fault = "Duration: must be from 0 to 49 days"
	case len(a.Thumbnail) > 0 && !picture.IsThumbnail(a.Thumbnail):
		fault = "Thumbnail: must be a JPEG file of at most 16 KiB and 512 pixels a side"
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", ErrInvalidArgument, fault)
}

// detect fills in the content type and the kind. Only the content makes a file an image,
// so that a photo with the wrong extension loses its location too.
func (a *Attachment) detect() (isImage bool, err error) {
	head := make([]byte, min(a.Size, 512))
	if err := readAt(a.Data, head, 0); err != nil {
		return false, err
	}
	sniffed := bareType(http.DetectContentType(head))
	extension := strings.ToLower(filepath.Ext(a.Name))
	a.ContentType = bareType(cmp.Or(a.ContentType, recordingTypes[extension], mime.TypeByExtension(extension), sniffed))
	isImage = picture.Supported(sniffed)
	switch {
	case a.Kind != 0:
	case isImage:
		a.Kind = KindImage
	case strings.HasPrefix(a.ContentType, "video/"):
		a.Kind = KindVideo
	case strings.HasPrefix(a.ContentType, "audio/"):
		a.Kind = KindAudio
	default:
		a.Kind = KindDocument
	}
	return isImage, nil
}

// recordingTypes are the common recordings that package mime may not know without a
// system's own table.
var recordingTypes = map[string]string{".m4a": "audio/mp4", ".aac": "audio/aac", ".opus": "audio/ogg", ".mov": "video/quicktime", ".webm": "video/webm"}

// convertImage replaces the attachment's file with the image that is sent.
func (a *Attachment) convertImage() error {
	if a.Size > picture.MaxBytes {
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrBadImage, a.Size, picture.MaxBytes)
	}
	data := make([]byte, a.Size)
	if err := readAt(a.Data, data, 0); err != nil {
		return err
	}
	p, err := picture.Prepare(data)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadImage, err)
	}
	if extension := filepath.Ext(a.Name); mime.TypeByExtension(extension) != p.ContentType {
		a.Name = strings.TrimSuffix(a.Name, extension) + "." + strings.Replace(strings.TrimPrefix(p.ContentType, "image/"), "jpeg", "jpg", 1)
	}
	a.Data, a.Size, a.ContentType = bytes.NewReader(p.Data), int64(len(p.Data)), p.ContentType
	a.Width, a.Height, a.Thumbnail = p.Width, p.Height, p.Thumbnail
	return nil
}

// drawing matches the types of images that no camera writes.
var drawing = regexp.MustCompile(`svg|bmp|icon`)

// removeLocation replaces the file of a photo or recording with one that lacks its metadata.
func (a *Attachment) removeLocation() error {
	stripped, err := geotag.Strip(a.Data, a.Size)
	switch {
	case err == nil:
		a.Data = stripped
	case errors.Is(err, geotag.ErrUnknownFormat):
		if a.Kind == KindVideo || strings.HasPrefix(a.ContentType, "image/") && !drawing.MatchString(a.ContentType) {
			return ErrMayHoldLocation
		}
	case !errors.Is(err, geotag.ErrCannotStrip):
		return fmt.Errorf("read the file: %w", err)
	case errors.Is(err, geotag.ErrUnreadable):
		return fmt.Errorf("%w: it is damaged, or in a rare form of its format", ErrMayHoldLocation)
	default:
		return ErrMayHoldLocation
	}
	return nil
}

func readAt(from io.ReaderAt, p []byte, offset int64) error {
	n, err := from.ReadAt(p, offset)
	switch {
	case n == len(p):
		return nil
	case err == io.EOF: // the end of a file is never wrapped
		return errFileChanged
	}
	return fmt.Errorf("read the file: %w", err)
}
