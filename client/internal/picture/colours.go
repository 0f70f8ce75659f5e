package picture

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"image"
	"image/draw"
	"io"
	"slices"
	"strings"
)

const (
	markerProfile, profilePrefix = "\xe2", "ICC_PROFILE\x00"
	profileHeader, profileEntry  = 128, 12
	maxProfileBytes              = 8 << 20
	// colourTags leave out a profile's texts and vendor tags, which can name its owner or a display's serial number.
	colourTags = "wtpt bkpt chad cicp rXYZ gXYZ bXYZ rTRC gTRC bTRC kTRC A2B0 A2B1 A2B2 B2A0 B2A1 B2A2"
)

// pngColourChunks describe colours without a profile. The values are their sizes.
var pngColourChunks = map[string]int{"gAMA": 4, "cHRM": 32, "sRGB": 1, "cICP": 4}

// colours says what an image's pixel values mean. It is sent with them, because a conversion to
// sRGB would lose a photo's strongest colours.
type colours struct {
	profile []byte // ICC; nil if there is none, or it is damaged
	png     []byte // chunks
}

func readColours(kind string, data []byte) (c colours) {
	var parts [256][]byte // JPEG numbers them
	for name, body := range chunks(kind, data) {
		switch part, found := bytes.CutPrefix(body, []byte(profilePrefix)); {
		case name == markerProfile && found && len(part) > 2:
			parts[part[0]] = part[2:]
		case name == "ICCP":
			parts[0] = body
		case name == "iCCP" && parts[0] == nil:
			_, packed, _ := bytes.Cut(body, []byte{0, 0})
			if r, err := zlib.NewReader(bytes.NewReader(packed)); err == nil {
				parts[0], _ = io.ReadAll(io.LimitReader(r, maxProfileBytes)) // cleanProfile drops a partial one
			}
		case len(body) > 0 && len(body) == pngColourChunks[name] && !bytes.Contains(c.png, []byte(name)):
			c.png = append(c.png, pngChunk(name, body)...)
		}
	}
	c.profile = cleanProfile(slices.Concat(parts[:]...))
	return c
}

// profileTag returns the body of a profile's tag, or nil.
func profileTag(profile []byte, name string) []byte {
	if len(profile) < profileHeader+4 {
		return nil
	}
	table, _ := cut(profile[profileHeader+4:], profileEntry*int64(binary.BigEndian.Uint32(profile[profileHeader:])))
	for ; len(table) >= profileEntry; table = table[profileEntry:] {
		if string(table[:4]) == name {
			_, rest := cut(profile, int64(binary.BigEndian.Uint32(table[4:])))
			body, _ := cut(rest, int64(binary.BigEndian.Uint32(table[8:])))
			return body
		}
	}
	return nil
}

// cleanProfile rebuilds a profile from its colourTags.
func cleanProfile(profile []byte) []byte {
	be := binary.BigEndian
	names := slices.DeleteFunc(strings.Fields(colourTags), func(name string) bool { return len(profileTag(profile, name)) == 0 })
	if len(names) == 0 || len(profile) > maxProfileBytes || string(profile[36:40]) != "acsp" || be.Uint32(profile) > uint32(len(profile)) {
		return nil
	}
	// Every profile must have a description and a copyright, in the text types of its version.
	text := "mluc\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x0cenUS\x00\x00\x00\x02\x00\x00\x00\x1c\x00-"
	texts := map[string]string{"desc": text, "cprt": text}
	if profile[8] < 4 {
		texts["desc"], texts["cprt"] = "desc\x00\x00\x00\x00\x00\x00\x00\x02-"+strings.Repeat("\x00", 79), "text\x00\x00\x00\x00-\x00"
	}
	names = append(names, "desc", "cprt")
	clean := make([]byte, profileHeader+4+profileEntry*len(names))
	copy(clean[8:], profile[8:24])                                           // version, class and colour spaces
	copy(clean[24:], "\x07\xd0\x00\x01\x00\x01\x00\x00\x00\x00\x00\x00acsp") // 1 January 2000
	copy(clean[64:], profile[64:80])                                         // intent and illuminant
	be.PutUint32(clean[profileHeader:], uint32(len(names)))
	offsets := map[string]int{} // tags often share a body
	for i, name := range names {
		body := texts[name]
		if body == "" {
			body = string(profileTag(profile, name))
		}
		if offsets[body] == 0 {
			offsets[body] = len(clean)
			clean = append(append(clean, body...), make([]byte, -len(body)&3)...)
		}
		if len(clean) > maxProfileBytes {
			return nil
		}
		copy(clean[profileHeader+4+profileEntry*i:], be.AppendUint32(be.AppendUint32([]byte(name), uint32(offsets[body])), uint32(len(body))))
	}
	be.PutUint32(clean, uint32(len(clean)))
	return clean
}

// match makes an image gray again if its profile is, because viewers ignore a profile with other
// channels than its image. It drops a profile that cannot apply.
func (c colours) match(img image.Image) (image.Image, colours) {
	if c.profile == nil || string(c.profile[16:20]) == "RGB " {
		return img, c
	}
	gray := image.NewGray(img.Bounds())
	for y := gray.Rect.Min.Y; y < gray.Rect.Max.Y; y++ {
		for x := gray.Rect.Min.X; x < gray.Rect.Max.X; x++ {
			if r, g, b, a := img.At(x, y).RGBA(); r != g || g != b || a != 0xffff || string(c.profile[16:20]) != "GRAY" {
				return img, colours{png: c.png}
			}
		}
	}
	draw.Draw(gray, gray.Rect, img, gray.Rect.Min, draw.Src)
	return gray, c
}

func (c colours) addToJPEG(file []byte) []byte {
	const partBytes = 65_000
	var segments []byte
	parts := slices.Collect(slices.Chunk(c.profile, partBytes))
	for i, part := range parts {
		body := slices.Concat([]byte(profilePrefix), []byte{byte(i + 1), byte(len(parts))}, part)
		segments = append(binary.BigEndian.AppendUint16(append(segments, "\xff"+markerProfile...), uint16(len(body)+2)), body...)
	}
	start, rest := cut(file, 2)
	return slices.Concat(start, segments, rest)
}

func (c colours) addToPNG(file []byte) []byte {
	var profile []byte
	if c.profile != nil {
		body := bytes.NewBufferString("ICC\x00\x00")
		w := zlib.NewWriter(body)
		_, _ = w.Write(c.profile) // into memory
		_ = w.Close()
		profile = pngChunk("iCCP", body.Bytes())
	}
	start, rest := cut(file, 33) // the signature and IHDR
	return slices.Concat(start, profile, c.png, rest)
}
