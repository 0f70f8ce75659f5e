package geotag

import (
	"regexp"
	"strings"
)

// tagBytes at either end of a recording are searched for a location's tag.
const tagBytes = 1 << 20

// These constants are parts of the regular expressions below, which are matched against the output of upperText.
const (
	placeWord = `(LOCATION|LATITUDE|GPSCOORD|GPSPOSITION)`
	nameChars = `[\w .:/-]*`
)

var (
	anyPlaceWord = regexp.MustCompile(placeWord)

	// placeTag finds such a word in the name of a tag. In a value, such as a title, it counts only before a coordinate.
	placeTag = regexp.MustCompile(`(?s)` + strings.Join([]string{
		`\x00` + nameChars + placeWord + nameChars + `=`,                              // a Vorbis comment, after its length
		`\x45\xa3.` + nameChars + placeWord,                                           // Matroska's TagName
		`TXXX?.{3,6}[\x00-\x03](\xff\xfe|\xfe\xff)?\x00{0,2}` + nameChars + placeWord, // the description of an ID3 text
		`<[\w:]*` + placeWord,                                                         // an element of XMP or iXML
		`:\w*` + placeWord + `\w*=["']`,                                               // an attribute of XMP
		placeWord + `\w*[\x00 :=]+[-+NS]?\d{1,3}\.\d{3}`,
	}, "|"))

	// textTrack finds the CodecID of a Matroska track of subtitles or metadata, where dashboard cameras write their route.
	textTrack = regexp.MustCompile(`(?s)\x86.(S_TEXT/|D_WEBVTT/)`)

	// barePlaceTag matches a string that consists only of a location tag's name. It is used for CAF files, which encode tag
	// names and tag values in the same way.
	barePlaceTag = regexp.MustCompile(`[\x00-\x1f][^A-Z]?([\w.:/]*[_.:/])?(GPS|GEO){0,2}` + placeWord + `(INATES|[_.:/-][\w.:/-]+)?[\x00-\x1f]`)
)

// hasLocationTag searches the start and end of a recording for a location tag, or for a track that may contain a location.
func (f *file) hasLocationTag() bool {
	n := min(f.size, tagBytes)
	tail := max(n, f.size-n)
	ends := append(f.read(0, n), f.read(tail, f.size-tail)...)
	text := upperText(ends, false)
	if strings.HasPrefix(text, "\u001a\u0045\u00df\u00a3") && textTrack.MatchString(text) {
		return true
	}

	isCAF := strings.HasPrefix(text, "CAFF")
	hasTag := func(text string) bool {
		return anyPlaceWord.MatchString(text) && (placeTag.MatchString(text) || isCAF && barePlaceTag.MatchString(text))
	}
	// The text is searched both with and without its zero bytes, because a one-character value between two zero bytes can
	// be mistaken for UTF-16.
	return hasTag(text) || hasTag(upperText(ends, true))
}

// upperText returns one character for each byte, with ASCII in upper case. If narrow is set, it drops the zero bytes
// within UTF-16 text, so that the text reads as ASCII.
func upperText(data []byte, narrow bool) string {
	var text strings.Builder
	for i, b := range data {
		switch {
		case b >= 'a' && b <= 'z':
			text.WriteByte(b - 'a' + 'A')
		case b != 0 || !narrow || !withinUTF16(data, i):
			text.WriteRune(rune(b))
		}
	}
	return text.String()
}

// withinUTF16 reports whether a zero lies between two characters of UTF-16, and so ends no string.
func withinUTF16(data []byte, zero int) bool {
	if zero < 2 || zero+2 >= len(data) {
		return false
	}
	printable := func(b byte) bool { return b >= ' ' && b <= '~' }
	alternates := data[zero-2] == 0 || data[zero+2] == 0
	return alternates && printable(data[zero-1]) && printable(data[zero+1])
}
