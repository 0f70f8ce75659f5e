// Package picture prepares an image for sending: upright, small, without metadata, and
// with a thumbnail.
//
// A still image is always decoded and encoded again. Only pixels and their colour space survive that,
// whereas a filter would have to know every place where a camera may record a location.
package picture

import (
	"bytes"
	"errors"
	"image"
	"image/draw"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"net/http"

	"golang.org/x/image/webp"
)

// Limits of the original, and of what is sent.
const (
	MaxBytes       = 128 << 20
	MaxSide        = 2048 // unless the image is long; see sentSize
	ThumbnailBytes = 16 << 10

	maxSentBytes     = 15 << 20 // within a server's default limit
	thumbnailSide    = 128
	thumbnailMaxSide = 512 // of a thumbnail that another program made
)

const (
	typeJPEG = "image/jpeg"
	typePNG  = "image/png"
	typeGIF  = "image/gif"
	typeWebP = "image/webp"
)

var formats = map[string]struct {
	config func(io.Reader) (image.Config, error)
	decode func(io.Reader) (image.Image, error)
}{
	typeJPEG: {jpeg.DecodeConfig, jpeg.Decode},
	typePNG:  {png.DecodeConfig, png.Decode},
	typeGIF:  {gif.DecodeConfig, gif.Decode},
	typeWebP: {webp.DecodeConfig, webp.Decode},
}

// Supported reports whether Prepare reads images of a content type.
func Supported(contentType string) bool {
	_, ok := formats[contentType]
	return ok
}

// Picture is an image that is ready to send.
type Picture struct {
	Data          []byte
	ContentType   string
	Width, Height int
	Thumbnail     []byte
}

// Prepare converts the file of an image. An animation keeps its frames and its size.
func Prepare(data []byte) (Picture, error) {
	kind := http.DetectContentType(data)
	if !Supported(kind) {
		return Picture{}, errors.New("it is not a JPEG, PNG, GIF or WebP file")
	}
	config, err := formats[kind].config(bytes.NewReader(data))
	if err != nil {
		return Picture{}, unreadable(err)
	}
	img, err := decode(kind, data)
	if err != nil {
		return Picture{}, err
	}
	c := readColours(kind, data)
	stripped, err := stripAnimation(kind, data, c)
	if size := image.Pt(config.Width, config.Height); stripped == nil && kind == typeGIF && sentSize(size) == size {
		stripped, _, err = stripGIF(data)
	}
	if err != nil {
		return Picture{}, err
	}
	if stripped != nil {
		small, err := thumbnail(img, c)
		return Picture{Data: stripped, ContentType: kind, Width: config.Width, Height: config.Height, Thumbnail: small}, err
	}
	if inks, ok := img.(*image.CMYK); ok {
		img, c = printed(inks, c.profile), colours{}
	}
	_, lossy := img.(*image.YCbCr)
	for size := sentSize(img.Bounds().Size()); ; size = scaled(size, 0.75) {
		p, err := encode(fit(img, size, orientation(kind, data)), c, lossy || kind == typeJPEG)
		if err != nil || len(p.Data) <= maxSentBytes {
			return p, err
		}
	}
}

func encode(img image.Image, c colours, lossy bool) (p Picture, err error) {
	p.Width, p.Height = img.Bounds().Dx(), img.Bounds().Dy()
	img, c = c.match(img)
	var out bytes.Buffer
	if lossy {
		err = jpeg.Encode(&out, img, &jpeg.Options{Quality: 85})
		p.ContentType, p.Data = typeJPEG, c.addToJPEG(out.Bytes())
	} else {
		err = png.Encode(&out, img)
		p.ContentType, p.Data = typePNG, c.addToPNG(out.Bytes())
	}
	if err != nil {
		return Picture{}, err
	}
	p.Thumbnail, err = thumbnail(img, c)
	return p, err
}

// thumbnail draws on white, because JPEG has no transparency. It leaves out a profile that does not fit.
func thumbnail(img image.Image, c colours) ([]byte, error) {
	size := img.Bounds().Size()
	small := fit(img, scaled(size, thumbnailSide/float64(max(size.X, size.Y))), 1)
	flat := image.NewRGBA(small.Bounds())
	draw.Draw(flat, flat.Rect, image.White, image.Point{}, draw.Src)
	draw.Draw(flat, flat.Rect, small, flat.Rect.Min, draw.Over)
	small, c = c.match(flat)
	var out bytes.Buffer
	err := jpeg.Encode(&out, small, &jpeg.Options{Quality: 60})
	if tagged := c.addToJPEG(out.Bytes()); len(tagged) <= ThumbnailBytes {
		return tagged, err
	}
	return out.Bytes(), err
}

// IsThumbnail reports whether data is a JPEG file that is small enough to decode safely.
func IsThumbnail(data []byte) bool {
	config, err := jpeg.DecodeConfig(bytes.NewReader(data))
	return err == nil && len(data) <= ThumbnailBytes && max(config.Width, config.Height) <= thumbnailMaxSide
}
