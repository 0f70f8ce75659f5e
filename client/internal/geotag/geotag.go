// Package geotag removes the metadata, and with it the location, from photos and recordings that the
// SDK cannot decode: HEIC, AVIF, MP4, M4A, 3GP and QuickTime, which all consist of boxes.
//
// Metadata is overwritten while the file is read. Every offset in the file therefore stays
// valid, and a video is never held in memory.
//
// The TypeScript SDK has the same rules. Both run the cases of sdk/conformance/locations.txt.
package geotag

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
)

// ErrCannotStrip means that a file may record a location which Strip cannot remove.
var ErrCannotStrip = errors.New("the file's metadata cannot be removed")

// ErrUnreadable is the ErrCannotStrip of a file of boxes, which is damaged or uses a rare part of its format.
var ErrUnreadable = fmt.Errorf("%w: its boxes cannot be parsed", ErrCannotStrip)

// ErrUnknownFormat means that a file is of no format of photos or recordings that Strip knows.
var ErrUnknownFormat = errors.New("the file's format is unknown")

// uncleanable begin the files that may record a place, and that Strip neither rewrites nor searches.
var uncleanable = []string{
	"II*\x00", "MM\x00*", "II+\x00", "MM\x00+", // TIFF, and the raw photos based on it
	"IIRO", "IIRS", "MMOR", "IIU\x00", "II\x1a\x00", "FUJIFILMCCD", "FOVb", "\x00MRM", // other raw photos
	"\x00\x00\x00\x0cJXL ", "\x00\x00\x00\x0cjP  ", "8BPS", // JPEG XL, JPEG 2000 and Photoshop
	"\x00\x00\x01\xba", "\x06\x0e\x2b\x34", "\x30\x26\xb2\x75", "FLV\x01", // MPEG-PS, MXF, Windows Media and FLV
	"\x89PNG", // a PNG with a damaged signature; package picture handles intact PNGs
}

// taggedRecordings are the signatures of Matroska and WebM, MP3 and AAC, Ogg, FLAC, WAV, AIFF and CAF.
var taggedRecordings = []string{"\x1a\x45\xdf\xa3", "ID3", "OggS", "fLaC", "RIFF", "RF64", "BW64", "FORM", "caff"}

// Strip returns a file of the same size without its metadata. It is not for the images that package picture converts.
func Strip(data io.ReaderAt, size int64) (io.ReaderAt, error) {
	f := &file{data: data, size: size}
	head := make([]byte, 12)
	n := copy(head, f.read(0, min(size, 12)))
	begins := func(magic string) bool { return bytes.HasPrefix(head[:n], []byte(magic)) }
	switch {
	case slices.ContainsFunc(uncleanable, begins), string(head[4:]) == "ftypcrx ": // Canon's raw format
		f.check(false)
	case begins("RIFF") && string(head[8:]) == "WEBP": // a damaged WebP; package picture handles intact files
		f.check(false)
	case begins("RIFF") && string(head[8:]) == "AVI ", f.isTransportStream(): // cameras write the place between or into the frames
		f.check(false)
	case slices.ContainsFunc(taggedRecordings, begins):
		f.check(!f.hasLocationTag())
	case string(head[4:8]) == "mdat", head[0] == 0 && slices.Contains([]string{"ftyp", "moov", "wide", "free", "skip"}, string(head[4:8])):
		f.stripBoxes()
		f.sortBlanks()
		if errors.Is(f.err, ErrCannotStrip) {
			return f, ErrUnreadable
		}
	default:
		return f, cmp.Or(f.err, ErrUnknownFormat)
	}
	return f, f.err
}

// sortBlanks sorts f.blanks by offset and drops empty ranges. If two ranges overlap, the file fails with ErrCannotStrip.
func (f *file) sortBlanks() {
	f.blanks = slices.DeleteFunc(f.blanks, func(b blank) bool { return b.from == b.to })
	slices.SortFunc(f.blanks, func(a, b blank) int { return cmp.Compare(a.from, b.from) })
	for i := 1; i < len(f.blanks); i++ {
		f.check(f.blanks[i-1].to <= f.blanks[i].from)
	}
}

// isTransportStream recognizes MPEG-TS by the first byte of its packets. AVCHD puts a time before each.
func (f *file) isTransportStream() bool {
	const packets, packetBytes, timeBytes, syncByte = 4, 188, 4, 0x47
	head := f.read(0, min(f.size, 1<<10))
	return bytes.Contains(head, []byte{0}) && slices.ContainsFunc([]int{0, timeBytes}, func(prefix int) bool { // a text has no zero
		for i := range packets {
			if at := prefix + i*(prefix+packetBytes); at >= len(head) || head[at] != syncByte {
				return false
			}
		}
		return true
	})
}

// file is a file and the parts of it that are overwritten. After an error, reads return nothing.
type file struct {
	data   io.ReaderAt
	size   int64
	blanks []blank
	kept   []span // what the kept tracks and items refer to
	boxes  int    // seen so far
	err    error
}

// blank is a part of the file that reads as text, and then as fill.
type blank struct {
	from, to int64
	text     string
	fill     byte
}

// Bounds on the memory and time that a damaged file can take.
const maxParts, maxTableBytes = 1 << 20, 16 << 20

func (f *file) check(ok bool) bool {
	if !ok && f.err == nil {
		f.err = ErrCannotStrip
	}
	return f.err == nil
}

func (f *file) read(from, n int64) []byte {
	if !f.check(n >= 0 && n <= maxTableBytes && from <= f.size-n) {
		return nil
	}
	p := make([]byte, n)
	if _, f.err = io.ReadFull(io.NewSectionReader(f.data, from, n), p); f.err != nil {
		return nil
	}
	return p
}

func (f *file) blank(b blank) {
	if f.check(b.from >= 0 && b.from <= b.to && b.to <= f.size && len(f.blanks) < maxParts) {
		f.blanks = append(f.blanks, b)
	}
}

func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.data.ReadAt(p, offset)
	end := offset + int64(n)
	for _, b := range f.blanks[sort.Search(len(f.blanks), func(i int) bool { return f.blanks[i].to > offset }):] {
		if b.from >= end {
			break
		}
		for at := max(b.from, offset); at < min(b.to, end); at++ {
			if p[at-offset] = b.fill; at-b.from < int64(len(b.text)) {
				p[at-offset] = b.text[at-b.from]
			}
		}
	}
	return n, err
}
