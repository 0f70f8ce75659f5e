package geotag

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"testing/iotest"
)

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

// No file makes Strip panic. The test cases for what Strip removes are in sdk/conformance/locations.txt, which package
// client runs.
func FuzzStrip(f *testing.F) {
	f.Add(fixture(f, "photo.heic"))
	f.Add(fixture(f, "route.mp4"))
	f.Add(fixture(f, "sound-fragments.mp4"))
	f.Add(fixture(f, "pcm.mov"))
	f.Add(fixture(f, "keys.mp4"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := stripped(t, data); err != nil && !errors.Is(err, ErrCannotStrip) {
			t.Error(err)
		}
	})
}
