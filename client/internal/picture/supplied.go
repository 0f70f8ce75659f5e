package picture

import (
	"bytes"
	"image/jpeg"
)

// CleanThumbnail returns a program's own thumbnail without metadata. data must pass IsThumbnail.
func CleanThumbnail(data []byte) ([]byte, error) {
	if !mayHaveMetadata(data) {
		return data, nil
	}
	img, err := decode(typeJPEG, data)
	if err != nil {
		return nil, err
	}
	img, c := readColours(typeJPEG, data).match(fit(img, img.Bounds().Size(), orientation(typeJPEG, data)))
	for quality := 80; quality > 0; quality -= 20 {
		var out bytes.Buffer
		if err := jpeg.Encode(&out, img, &jpeg.Options{Quality: quality}); err != nil {
			return nil, err
		}
		if tagged := c.addToJPEG(out.Bytes()); len(tagged) <= ThumbnailBytes {
			return tagged, nil
		}
	}
	return thumbnail(img, c)
}

// mayHaveMetadata looks at the whole JPEG file, because metadata may also follow a scan or the image's end.
func mayHaveMetadata(data []byte) bool {
	const app1, app15, comment, end = 0xe1, 0xef, 0xfe, 0xd9
	for i := 1; i < len(data); i++ {
		if m := data[i]; data[i-1] == 0xff && (m >= app1 && m <= app15 || m == comment || m == end && i < len(data)-1) {
			return true
		}
	}
	return false
}
