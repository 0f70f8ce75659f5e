package picture

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"slices"
	"testing"
)

// wantStripes checks the colours of squares of 32 pixels.
func wantStripes(t *testing.T, file []byte, stripes ...[3]int) {
	t.Helper()
	img, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range stripes {
		r, g, b, _ := img.At(32*i+16, 16).RGBA()
		for c, got := range []uint32{r >> 8, g >> 8, b >> 8} {
			if d := int(got) - want[c]; max(d, -d) > 3 {
				t.Errorf("stripe %d has %d in channel %d, want %v", i, got, c, want)
			}
		}
	}
}

// Each format stores colours in its own way, so these files come from real encoders.
func TestColoursSurvive(t *testing.T) {
	for _, name := range []string{"lossy.webp", "alpha.webp", "lossless.webp", "animated.webp", "animated.png", "progressive.jpg", "cmyk.jpg"} {
		t.Run(name, func(t *testing.T) {
			p, want := prepared(t, fixture(t, name)), [][3]int{{255, 255, 255}, {}, {200, 40, 90}}
			if wantStripes(t, p.Thumbnail, want...); p.ContentType != typeWebP {
				wantStripes(t, p.Data, want...)
			}
		})
	}
}

// profileWith returns a profile with one tag, and a location as its description.
func profileWith(spaces, name string, body []byte) []byte {
	const start = profileHeader + 4 + 2*profileEntry
	be, p := binary.BigEndian, make([]byte, profileHeader)
	copy(p[16:], spaces)
	copy(p[36:], "acsp")
	p = be.AppendUint32(be.AppendUint32(append(be.AppendUint32(p, 2), "desc"...), start), uint32(len(location)))
	p = be.AppendUint32(be.AppendUint32(append(p, name...), uint32(start+len(location))), uint32(len(body)))
	return slices.Concat(p, []byte(location), body)
}

// Without its profile, a Display P3 photo is shown as sRGB, and looks dull.
func TestProfileStaysWithoutItsTexts(t *testing.T) {
	for _, size := range []int{20, 100_000} { // the second takes two JPEG segments, and fits no thumbnail
		tag := bytes.Repeat([]byte("curve"), size/5)
		c := colours{profile: profileWith("RGB XYZ ", "rTRC", tag)}
		for i, file := range [][]byte{
			c.addToJPEG(fixture(t, "progressive.jpg")), c.addToPNG(pngWith(quarters(8, 8), 6)), c.addToPNG(fixture(t, "animated.png")),
			webpFile(fixture(t, "lossy.webp")[12:], riffChunk("ICCP", c.profile)), webpFile(fixture(t, "animated.webp")[12:], riffChunk("ICCP", c.profile)),
		} {
			p := prepared(t, file)
			if !bytes.Equal(profileTag(readColours(p.ContentType, p.Data).profile, "rTRC"), tag) || bytes.Contains(p.Thumbnail, tag) != (size == 20) {
				t.Errorf("file %d lost its profile of %d bytes", i, size)
			}
		}
	}
}

func TestGrayProfileGoesWithGrayPixels(t *testing.T) {
	c := colours{profile: profileWith("GRAYXYZ ", "kTRC", []byte("curve")), png: pngChunk("gAMA", []byte{0, 1, 0, 0})}
	p := prepared(t, c.addToPNG(pngWith(quarters(8, 8), 6)))
	config, _, err := image.DecodeConfig(bytes.NewReader(p.Data))
	if got := readColours(typePNG, p.Data); err != nil || config.ColorModel != color.GrayModel || got.profile == nil || !bytes.Equal(got.png, c.png) {
		t.Errorf("got %q: %v", p.Data, err)
	}
}

// inkProfile describes a press on which only the black ink shows.
func inkProfile() []byte {
	tag := append([]byte("mft2\x00\x00\x00\x00\x04\x03\x02"), make([]byte, 37)...)
	line, whiteAndBlack := []byte{0, 0, 0xff, 0xff}, []byte{0xff, 0, 0x80, 0, 0x80, 0, 0, 0, 0x80, 0, 0x80, 0}
	return profileWith("CMYKLab ", "A2B0", slices.Concat(tag, []byte{0, 2, 0, 2}, bytes.Repeat(line, 4), bytes.Repeat(whiteAndBlack, 8), bytes.Repeat(line, 3)))
}

func TestCMYKFollowsItsProfile(t *testing.T) {
	p := prepared(t, colours{profile: inkProfile()}.addToJPEG(fixture(t, "cmyk.jpg")))
	wantStripes(t, p.Data, [3]int{255, 255, 255}, [3]int{}, [3]int{194, 194, 194}) // 22% of black leaves a lightness of 78
}
