package picture

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/color/palette"
	"image/gif"
	"image/jpeg"
	"image/png"
	"os"
	"slices"
	"strings"
	"testing"
)

const location = "52.5N 13.4E"

// quarters is an image whose quarters have the gray levels 0, 80, 160 and 240, in reading order.
func quarters(w, h int) *image.Gray {
	img := image.NewGray(image.Rect(0, 0, w, h))
	for i := range img.Pix {
		img.Pix[i] = uint8(80 * (i%w*2/w + i/w*2/h*2))
	}
	return img
}

func exif(order binary.AppendByteOrder, orientation int) []byte {
	tiff := []byte("MM")
	if order == binary.LittleEndian {
		tiff = []byte("II")
	}
	tiff = order.AppendUint32(order.AppendUint16(tiff, 42), 8)
	tiff = order.AppendUint16(order.AppendUint16(order.AppendUint16(tiff, 1), 0x0112), 3)
	return append(order.AppendUint16(order.AppendUint32(tiff, 1), uint16(orientation)), "\x00\x00\x00\x00\x00\x00"+location...)
}

func jpegWith(img image.Image, orientation int) []byte {
	var b bytes.Buffer
	_ = jpeg.Encode(&b, img, nil)
	body := append([]byte(exifPrefix), exif(binary.BigEndian, orientation)...)
	return slices.Concat(b.Bytes()[:2], []byte{0xff, 0xe1, 0, byte(len(body) + 2)}, body, b.Bytes()[2:], []byte(location))
}

func pngWith(img image.Image, orientation int) []byte {
	var b bytes.Buffer
	_ = png.Encode(&b, img)
	return slices.Concat(b.Bytes()[:33], pngChunk("eXIf", exif(binary.LittleEndian, orientation)), b.Bytes()[33:])
}

func animation() []byte {
	var b bytes.Buffer
	frame := image.NewPaletted(image.Rect(0, 0, 4, 4), palette.Plan9)
	_ = gif.EncodeAll(&b, &gif.GIF{Image: []*image.Paletted{frame, frame}, Delay: []int{5, 7}, LoopCount: 3})
	return slices.Concat(b.Bytes()[:b.Len()-1], []byte{0x21, 0xfe, byte(len(location))}, []byte(location+"\x00;"+location))
}

// The recipient sees what the sender saw, at any size, and learns no location.
func TestImagesAreUprightAndStripped(t *testing.T) {
	for i, want := range []string{"0123", "1032", "3210", "2301", "0213", "2031", "3120", "1302"} {
		for _, c := range []struct {
			file []byte
			w, h int
		}{
			{jpegWith(quarters(64, 32), i+1), 64, 32},
			{pngWith(quarters(64, 32), i+1), 64, 32},
			{pngWith(quarters(3*longestSide/2, 4), i+1), longestSide, 3},
		} {
			p, err := Prepare(c.file)
			if err != nil {
				t.Fatal(err)
			}
			img, _, err := image.Decode(bytes.NewReader(p.Data))
			if i >= 4 {
				c.w, c.h = c.h, c.w
			}
			if err != nil || img.Bounds().Size() != image.Pt(c.w, c.h) || p.Width != c.w || p.Height != c.h {
				t.Fatalf("orientation %d: %d by %d, want %d by %d: %v", i+1, p.Width, p.Height, c.w, c.h, err)
			}
			var got []byte
			for _, corner := range [][2]int{{0, 0}, {c.w - 1, 0}, {0, c.h - 1}, {c.w - 1, c.h - 1}} {
				got = append(got, '0'+uint8((int(color.GrayModel.Convert(img.At(corner[0], corner[1])).(color.Gray).Y)+40)/80))
			}
			if string(got) != want || bytes.Contains(p.Data, []byte(location)) || !IsThumbnail(p.Thumbnail) {
				t.Errorf("orientation %d of %s: corners %s, want %s with a thumbnail and no location", i+1, p.ContentType, got, want)
			}
		}
	}
}

// Samsung's panoramas have no end marker. Their trailer holds a video, in which any bytes can look like a marker.
func TestTrailerWithoutEndMarker(t *testing.T) {
	whole := jpegWith(quarters(64, 32), 6)
	want, err := Prepare(whole)
	if err != nil {
		t.Fatal(err)
	}
	pixels := bytes.TrimSuffix(whole, []byte("\xff\xd9"+location))
	for marker := range 256 {
		trailer := []byte(location + "\xff" + string([]byte{byte(marker)}) + "\x10\x00SEFT")
		if got, err := Prepare(slices.Concat(pixels, trailer)); err != nil || !bytes.Equal(got.Data, want.Data) {
			t.Fatalf("with marker %#x in the trailer, the photo differs: %v", marker, err)
		}
	}
}

func TestAnimationKeepsItsFramesOnly(t *testing.T) {
	p, err := Prepare(animation())
	if err != nil {
		t.Fatal(err)
	}
	g, err := gif.DecodeAll(bytes.NewReader(p.Data))
	if err != nil || !slices.Equal(g.Delay, []int{5, 7}) || g.LoopCount != 3 || bytes.Contains(p.Data, []byte(location)) {
		t.Errorf("got %q: %v", p.Data, err)
	}
}

func TestHugeImageIsRefusedByItsHeader(t *testing.T) {
	header := pngChunk("IHDR", []byte{0, 0, 0xea, 0x60, 0, 0, 0xea, 0x60, 8, 0, 0, 0, 0})
	if _, err := Prepare(append([]byte("\x89PNG\r\n\x1a\n"), header...)); err == nil || !strings.Contains(err.Error(), "60000 by 60000 pixels") {
		t.Error(err)
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add(jpegWith(quarters(2, 2), 6))
	f.Add(pngWith(quarters(2, 2), 8))
	f.Add(append([]byte("RIFF\x00\x00\x00\x00WEBPEXIF\x20\x00\x00\x00"), exif(binary.BigEndian, 3)...))
	f.Add(animation())
	f.Add(fixture(f, "animated.webp"))
	f.Add(fixture(f, "animated.png"))
	f.Add(inkProfile())
	f.Fuzz(func(t *testing.T, data []byte) {
		for kind := range formats {
			if o := orientation(kind, data); o < 1 || o > 8 {
				t.Errorf("orientation %d", o)
			}
			_, _ = stripAnimation(kind, data, readColours(kind, data))
		}
		stillWebP(data)
		readInkTable(cleanProfile(data))
		if stripped, _, err := stripGIF(data); err == nil && len(stripped) > len(data)+1 {
			t.Errorf("%d bytes became %d", len(data), len(stripped))
		}
	})
}

// Some programs put JPEG's prefix before a WebP file's EXIF block.
func TestOrientationOfWebP(t *testing.T) {
	for _, prefix := range []string{"", exifPrefix} {
		body := append([]byte(prefix), exif(binary.LittleEndian, 6)...)
		file := slices.Concat([]byte("RIFF\x00\x00\x00\x00WEBPODD \x01\x00\x00\x00a\x00EXIF"), []byte{byte(len(body)), 0, 0, 0}, body)
		if got := orientation(typeWebP, file); got != 6 {
			t.Errorf("prefix %q: orientation %d", prefix, got)
		}
	}
}

func fixture(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil || !bytes.Contains(data, []byte(location)) {
		t.Fatalf("%s has no location: %v", name, err)
	}
	return data
}

func prepared(t *testing.T, file []byte) Picture {
	t.Helper()
	p, err := Prepare(file)
	if err != nil || bytes.Contains(p.Data, []byte(location)) || !IsThumbnail(p.Thumbnail) {
		t.Fatalf("want a picture with a thumbnail and no location: %v", err)
	}
	return p
}

func TestAnimatedWebPAndPNGKeepTheirFrames(t *testing.T) {
	for name, kind := range map[string]string{"animated.webp": typeWebP, "animated.png": typePNG} {
		frames := func(file []byte) (all []byte) {
			for name, body := range chunks(kind, file) {
				if strings.Contains("ANIM ANMF acTL fcTL IDAT fdAT", name) {
					all = append(all, body...)
				}
			}
			return all
		}
		file := fixture(t, name)
		if p := prepared(t, file); p.ContentType != kind || p.Width != 96 || !bytes.Equal(frames(p.Data), frames(file)) {
			t.Errorf("%s became %q", name, p.Data)
		}
	}
}

func TestLongImagesStayLegible(t *testing.T) {
	for from, want := range map[image.Point]image.Point{
		{1080, 9000}: {1080, 9000}, {1440, 12000}: {1080, 9000}, {16000, 4000}: {4320, 1080},
		{12000, 9000}: {2048, 1536}, {3840, 2160}: {2048, 1152}, {90000, 1}: {30000, 1}, {10, 10}: {10, 10},
	} {
		if got := sentSize(from); got != want {
			t.Errorf("%v becomes %v, want %v", from, got, want)
		}
	}
}

// A scaler that skips pixels loses the thin strokes of text.
func TestEveryPixelCounts(t *testing.T) {
	img := image.NewGray(image.Rect(0, 0, 5, 5))
	img.Pix[12] = 250
	if got := fit(img, image.Pt(2, 2), 1).(*image.RGBA).Pix; !bytes.Equal(got, bytes.Repeat([]byte{10, 10, 10, 255}, 4)) {
		t.Error(got)
	}
}

// The limit is on memory, which depends on the coding as well as on the pixels.
func TestLargePhotosPassTheLimit(t *testing.T) {
	for _, c := range []struct {
		marker byte
		w, h   uint16
		fits   bool
	}{{0xc0, 12000, 9000, true}, {0xc2, 12000, 9000, true}, {0xc0, 16320, 12240, true}, {0xc2, 16320, 12240, false}} {
		header := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16([]byte{0xff, 0xd8, 0xff, c.marker, 0, 17, 8}, c.h), c.w)
		_, err := Prepare(append(header, 3, 1, 0x22, 0, 2, 0x11, 1, 3, 0x11, 1, 0xff, 0xda, 0, 2))
		if err == nil || strings.Contains(err.Error(), "memory") == c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestJPEGNeedsNoEndMarker(t *testing.T) {
	prepared(t, bytes.TrimSuffix(fixture(t, "progressive.jpg"), []byte{0xff, 0xd9}))
}
