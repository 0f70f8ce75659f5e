package picture

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"io"
	"math"
	"strings"
)

// maxDecodedBytes is checked before decoding, because a small file can hold a huge image.
const maxDecodedBytes = 1 << 30

// decode returns a still image, or the first frame of an animation.
func decode(kind string, data []byte) (image.Image, error) {
	end := ""
	switch kind {
	case typeWebP:
		data = stillWebP(data)
	case typeJPEG:
		data, end = withoutTrailer(data), "\xff\xd9" // viewers accept a file without its end marker
	}
	config, err := formats[kind].config(bytes.NewReader(data))
	if err != nil {
		return nil, unreadable(err)
	}
	if decodedBytes(kind, data, config) > maxDecodedBytes {
		return nil, fmt.Errorf("its %d by %d pixels need more than %d MiB of memory", config.Width, config.Height, maxDecodedBytes>>20)
	}
	img, err := formats[kind].decode(io.MultiReader(bytes.NewReader(data), strings.NewReader(end)))
	if err != nil {
		return nil, unreadable(err)
	}
	if img.Bounds().Empty() {
		return nil, errors.New("it has no pixels")
	}
	if kind == typeWebP {
		switch img := img.(type) {
		case *image.YCbCr:
			expandRange(img)
		case *image.NYCbCrA:
			expandRange(&img.YCbCr)
		}
	}
	return img, nil
}

// withoutTrailer cuts a JPEG file that has only one scan at the first marker after it. Samsung's panoramas
// have a video there and no end marker, so the decoder would take the video's bytes for segments.
func withoutTrailer(data []byte) []byte {
	const componentsInFrame = 5
	frame, scan := findChunk(typeJPEG, data, markerBaseline), findChunk(typeJPEG, data, markerScan)
	if frame == nil {
		frame = findChunk(typeJPEG, data, markerExtended)
	}
	hasAllComponents := len(frame) > componentsInFrame && len(scan) > 0 && scan[0] == frame[componentsInFrame]
	if !hasAllComponents {
		return data
	}

	headerBytes := 1 + 2*int(scan[0]) + 3
	for at := len(data) - len(scan) + headerBytes; at+2 <= len(data); at++ {
		if beginsSegment(data[at:]) {
			return data[:at]
		}
	}
	return data
}

func unreadable(err error) error {
	return fmt.Errorf("it is damaged, or in a rare form of its format (%w)", err)
}

// decodedBytes estimates the memory for an image's pixels, and for the rows in which it is decoded and scaled.
func decodedBytes(kind string, data []byte, c image.Config) float64 {
	const rowBytes, pngInterlace = 20, 28
	perPixel := 4.0
	switch {
	case kind == typeJPEG:
		perPixel = jpegBytesPerPixel(data)
		if c.ColorModel == color.CMYKModel || c.ColorModel == color.RGBAModel { // converted into a second image
			perPixel += 4
		}
	case kind == typeWebP, c.ColorModel == color.RGBA64Model, c.ColorModel == color.NRGBA64Model, c.ColorModel == color.Gray16Model:
		perPixel = 8
	}
	if kind == typePNG && data[pngInterlace] != 0 {
		perPixel *= 2
	}
	return float64(c.Width) * (float64(c.Height)*perPixel + rowBytes)
}

// jpegBytesPerPixel counts a byte for each sample, and four more in a progressive file.
func jpegBytesPerPixel(data []byte) float64 {
	const worst = 20
	for marker, body := range chunks(typeJPEG, data) {
		if marker != markerBaseline && marker != markerExtended && marker != markerProgressive {
			continue
		}
		samples, most := 0.0, 1.0
		for i := 7; i < len(body); i += 3 { // each component's sampling factors
			n := float64(body[i]>>4) * float64(body[i]&15)
			samples, most = samples+n, max(most, n)
		}
		if marker == markerProgressive {
			samples *= 5
		}
		return samples / most
	}
	return worst
}

// expandRange converts the video range of lossy WebP, in which white is 235, to the full range of image.YCbCr.
func expandRange(img *image.YCbCr) {
	expand := func(plane []uint8, from, span, to float64) {
		var table [256]uint8
		for v := range table {
			table[v] = toByte((float64(v)-from)*255/span + to)
		}
		for i, v := range plane {
			plane[i] = table[v]
		}
	}
	expand(img.Y, 16, 219, 0)
	expand(img.Cb, 128, 224, 128)
	expand(img.Cr, 128, 224, 128)
}

func toByte(v float64) uint8 { return uint8(math.Round(min(max(v, 0), 255))) }
