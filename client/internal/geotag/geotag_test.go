package geotag

import (
	"bytes"
	"errors"
	"io"
	"os"
	"regexp"
	"testing"
	"testing/iotest"
)

var place = regexp.MustCompile(`Berlin|52\.5163`)

func fixture(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// stripped also checks that reads of any size agree, because an upload may resume anywhere.
func stripped(t *testing.T, data []byte) ([]byte, error) {
	t.Helper()
	size := int64(len(data))
	r, err := Strip(bytes.NewReader(data), size)
	if err != nil {
		return nil, err
	}
	whole, err := io.ReadAll(io.NewSectionReader(r, 0, size))
	if single, _ := io.ReadAll(iotest.OneByteReader(io.NewSectionReader(r, 0, size))); len(whole) != len(data) || !bytes.Equal(single, whole) {
		t.Error("reads differ")
	}
	return whole, err
}

// Phones record the place in items, tags, tracks, or a video after the photo.
func TestPlaceGoesAndPixelsStay(t *testing.T) {
	const mpeg4Frame = "\x00\x00\x01\xb6"
	for name, pixels := range map[string]string{
		"photo.heic": "\x28\x01\xaf", "photo.avif": "\x12\x00\x0a",
		"xyz.mov": mpeg4Frame, "keys.mp4": mpeg4Frame, "fragments.mp4": mpeg4Frame, "route.mp4": mpeg4Frame,
	} {
		data := fixture(t, name)
		frames := bytes.Count(data, []byte(pixels))
		if !place.Match(data) || frames == 0 {
			t.Fatalf("%s lacks a place or pixels", name)
		}
		for _, trailer := range []string{"", "\x00\x00\x00\x0empvdBerlin", "no box at all: Berlin"} {
			got, err := stripped(t, append(data, trailer...))
			if err != nil || place.Match(got) || bytes.Count(got, []byte(pixels)) != frames {
				t.Errorf("%s with %q: error %v, place %q, or pixels are lost", name, trailer, err, place.Find(got))
			}
		}
	}
}

func TestOtherFilesAreReportedOrUnchanged(t *testing.T) {
	for _, name := range []string{"camera.avi", "camera.mts", "memo.mp3", "memo.opus"} {
		if _, err := stripped(t, fixture(t, name)); !errors.Is(err, ErrCannotStrip) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for i, data := range [][]byte{fixture(t, "photo.tiff"), fixture(t, "place.webm"), fixture(t, "photo.heic")[:600], fixture(t, "xyz.mov")[:60]} {
		if _, err := stripped(t, data); !errors.Is(err, ErrCannotStrip) {
			t.Errorf("file %d: %v", i, err)
		}
	}
	for i, data := range [][]byte{nil, []byte("The wide streets of Berlin"), fixture(t, "plain.webm"), fixture(t, "plain.opus"), bytes.Repeat([]byte("G"), 1000)} {
		if got, err := stripped(t, data); err != nil || !bytes.Equal(got, data) {
			t.Errorf("file %d was changed: %v", i, err)
		}
	}
}

func FuzzStrip(f *testing.F) {
	f.Add(fixture(f, "photo.heic"))
	f.Add(fixture(f, "route.mp4"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := stripped(t, data); err != nil && !errors.Is(err, ErrCannotStrip) {
			t.Error(err)
		}
	})
}
