package geotag

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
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
	if err != nil && !errors.Is(err, ErrUnknownFormat) {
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

// Drones and dashboard cameras write their route as subtitles, or into a box of their own.
func TestRoutesOfCamerasGo(t *testing.T) {
	for _, c := range []struct{ file, old, new string }{
		{"route.mp4", "\x00\x00\x00\x00meta", "\x00\x00\x00\x00sbtl"},
		{"route.mp4", "\x00\x00\x00\x00meta", "\x00\x00\x00\x00text"},
		{"xyz.mov", "udta", "gps "},
	} {
		got, err := stripped(t, bytes.Replace(fixture(t, c.file), []byte(c.old), []byte(c.new), 1))
		if err != nil || place.Match(got) {
			t.Errorf("%q: error %v, place %q", c.new, err, place.Find(got))
		}
	}
}

// lastMdat returns where the last mdat box begins and ends.
func lastMdat(data []byte) (from, to int) {
	from = bytes.LastIndex(data, []byte("mdat")) - 4
	return from, from + int(binary.BigEndian.Uint32(data[from:]))
}

// iOS leaves a draft of the header in mdat, and dashboard cameras their GPS blocks. Every sample must stay.
func TestUnusedDataGoes(t *testing.T) {
	const draft = "\x00\x00\x00\x16hoov+52.5163Berlin"
	for _, name := range []string{"xyz.mov", "keys.mp4", "memo.m4a", "fragments.mp4", "sound-fragments.mp4", "pcm.mov", "ima4.mov", "photo.heic"} {
		data := fixture(t, name)
		from, to := lastMdat(data)
		data = slices.Insert(data, to, []byte(draft)...)
		binary.BigEndian.PutUint32(data[from:], uint32(to-from+len(draft)))

		got, err := stripped(t, data)
		if err != nil || place.Match(got) {
			t.Errorf("%s: error %v, place %q", name, err, place.Find(got))
			continue
		}
		first := bytes.Index(data, []byte("mdat"))
		if name != "photo.heic" && !bytes.Equal(got[first:to], data[first:to]) { // a photo's EXIF lies there
			t.Errorf("%s: samples have changed", name)
		}
	}

	// Without its track, the route is data between the chunks of the picture.
	data := fixture(t, "route.mp4")
	copy(data[bytes.LastIndex(data, []byte("trak")):], "free")
	if got, err := stripped(t, data); err != nil || place.Match(got) {
		t.Errorf("between chunks: error %v, place %q", err, place.Find(got))
	}
}

// The name of a tag can give a location away. The same word in a title does not.
func TestLocationTagsAndTitles(t *testing.T) {
	utf16 := func(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	const id3, header, asf = "ID3\x03\x00\x00\x00\x00\x01\x00", "\x00\x00\x00\x30\x00\x00", "\x30\x26\xb2\x75"
	for file, located := range map[string]bool{
		id3 + "TIT2" + header + "\x00Asset allocation\x00TSSE" + header + "\x00Lavf59.27.100": false,
		id3 + "TIT2" + header + "\x00Location\x00":                                            false,
		id3 + "TXXX" + header + "\x00comment\x00Recorded on location\x00":                     false,
		id3 + "TIT2" + header + "\x01\xff\xfe" + utf16("Changes in Latitude"):                 false,
		id3 + "TXXX" + header + "\x00Recording location\x00Berlin":                            true,
		id3 + "TXXX" + header + "\x01\xff\xfe" + utf16("location") + "\x00\x00":               true,
		id3 + "COMM" + header + "\x00eng\x00Location: 52.5163, 13.3777":                       true,
		"OggS\x11\x00\x00\x00title=On location=\x00\x00\x00artist=Ann":                        false,
		"fLaC\x0f\x00\x00\x00LOCATION=Berlin":                                                 true,
		"\x1a\x45\xdf\xa3\x45\xa3\x85TITLE\x44\x87\x88Location":                               false,
		"\x1a\x45\xdf\xa3\x45\xa3\x92RECORDING_LOCATION\x44\x87\x86Berlin":                    true,
		"RIFF\x00\x00\x00\x00WAVEINAM\x0c\x00\x00\x00Relocation\x00":                          false,
		"RIFF\x00\x00\x00\x00WAVEiXML<LOCATION_NAME>Berlin":                                   true,
		"RIFF\x00\x00\x00\x00WAVE_PMX<rdf:Description exif:GPSLatitude='52,30N'":              true,
		"caffinfo\x00title\x00Filmed on location\x00":                                         false,
		"caffinfo\x00location\x00Berlin\x00":                                                  true,
		"FLV\x01\x00\x08latitude\x00\x40\x4a":                                                 true,
		asf + "\x22\x00" + utf16("Asset allocation") + "\x00\x00":                             false,
		asf + "\x12\x00" + utf16("location") + "\x00\x00":                                     true,
	} {
		if _, err := stripped(t, []byte(file)); errors.Is(err, ErrCannotStrip) != located {
			t.Errorf("%q: %v", file, err)
		}
	}
}

func TestOtherFilesAreReportedOrUnchanged(t *testing.T) {
	for _, name := range []string{"camera.avi", "camera.mts", "memo.mp3", "memo.opus"} {
		if _, err := stripped(t, fixture(t, name)); !errors.Is(err, ErrCannotStrip) {
			t.Errorf("%s: %v", name, err)
		}
	}
	withTextTrack := bytes.Replace(fixture(t, "plain.webm"), []byte("\x86\x85V_VP9"), []byte("\x86\x8bS_TEXT/UTF8"), 1)
	for i, data := range [][]byte{fixture(t, "photo.tiff"), fixture(t, "place.webm"), withTextTrack, fixture(t, "photo.heic")[:600], fixture(t, "xyz.mov")[:60]} {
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
	f.Add(fixture(f, "sound-fragments.mp4"))
	f.Add(fixture(f, "pcm.mov"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := stripped(t, data); err != nil && !errors.Is(err, ErrCannotStrip) {
			t.Error(err)
		}
	})
}
