package client

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	tableWord = regexp.MustCompile(`"[^"]*"|\S+`)
	place     = regexp.MustCompile(`Berlin|52\.5`)
)

// The TypeScript SDK must treat each file in the same way, and runs the same table. The table's header explains the format.
func TestLocations(t *testing.T) {
	t.Parallel()
	table, err := os.ReadFile("../sdk/conformance/locations.txt")
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(table), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		t.Run(fmt.Sprint("line ", i+1), func(t *testing.T) {
			words := tableWord.FindAllString(line, -1)
			got := buildFile(t, words[1:]).outcome(t)
			if words[0] == "refused" && (got == "bad_image" || got == "may_hold_location") {
				return
			}
			if got != words[0] {
				t.Errorf("got %s, want %s", got, line)
			}
		})
	}
}

// tableFile is the test file that one line of sdk/conformance/locations.txt describes.
type tableFile struct {
	data        []byte
	contentType string
	kind        Kind
	keeps       [][]byte
}

func buildFile(t *testing.T, words []string) tableFile {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	next := func() (word string) {
		word, words = words[0], words[1:]
		return word
	}
	unquote := func(word string) []byte {
		text, err := strconv.Unquote(word)
		check(err)
		return []byte(text)
	}
	number := func() int {
		n, err := strconv.Atoi(next())
		check(err)
		return n
	}
	repeated := func() []byte {
		times := number()
		return bytes.Repeat(unquote(next()), times)
	}

	f := tableFile{contentType: "application/octet-stream"}
	var samplesEnd int
	for len(words) > 0 {
		switch word := next(); word {
		case "utf16":
			for _, char := range unquote(next()) {
				f.data = append(f.data, char, 0)
			}
		case "repeat":
			f.data = append(f.data, repeated()...)
		case "replace":
			old := unquote(next())
			at := bytes.LastIndex(f.data, old)
			f.data = slices.Replace(f.data, at, at+len(old), unquote(next())...)
		case "cut":
			f.data = f.data[:(len(f.data)+number())%len(f.data)]
		case "unused":
			unused, box := repeated(), bytes.LastIndex(f.data, []byte("mdat"))-4
			samplesEnd = box + int(binary.BigEndian.Uint32(f.data[box:]))
			binary.BigEndian.PutUint32(f.data[box:], uint32(samplesEnd-box+len(unused)))
			f.data = slices.Insert(f.data, samplesEnd, unused...)
		case "type":
			f.contentType = next()
		case "as":
			f.kind = map[string]Kind{"image": KindImage, "video": KindVideo, "audio": KindAudio}[next()]
		case "keeps":
			f.keeps = append(f.keeps, unquote(next()))
		case "keeps-samples":
			f.keeps = append(f.keeps, f.data[bytes.Index(f.data, []byte("mdat")):samplesEnd])
		default:
			if word[0] == '"' {
				f.data = append(f.data, unquote(word)...)
				continue
			}
			folder, name, _ := strings.Cut(word, "/")
			fixture, err := os.ReadFile(filepath.Join("internal", folder, "testdata", name))
			check(err)
			f.data = append(f.data, fixture...)
		}
	}
	return f
}

func (f tableFile) outcome(t *testing.T) string {
	a := Attachment{Data: bytes.NewReader(f.data), Size: int64(len(f.data)), ContentType: f.contentType, Kind: f.kind}
	switch err := new(Client).prepareFile(&a); {
	case errors.Is(err, ErrMayHoldLocation):
		return "may_hold_location"
	case errors.Is(err, ErrBadImage):
		return "bad_image"
	case err != nil:
		t.Fatal(err)
	}
	sent, err := io.ReadAll(io.NewSectionReader(a.Data, 0, a.Size))
	if err != nil {
		t.Fatal(err)
	}

	for _, part := range f.keeps {
		if had, has := bytes.Count(f.data, part), bytes.Count(sent, part); had == 0 || has != had {
			t.Errorf("the file had %.20q %d times, and has it %d times", part, had, has)
		}
	}
	switch {
	case bytes.Equal(sent, f.data):
		return "unchanged"
	case place.Match(f.data) && !place.Match(sent):
		return "cleaned"
	}
	return "changed, but not cleaned"
}
