package picture

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"slices"
)

const markerEXIF, exifPrefix = "\xe1", "Exif\x00\x00"

// The JPEG markers of three kinds of frame, and of a scan.
const markerBaseline, markerExtended, markerProgressive, markerScan = "\xc0", "\xc1", "\xc2", "\xda"

// orientation returns an image's EXIF orientation, from 1 to 8. Like image viewers, it
// takes an image with damaged metadata to be upright.
func orientation(kind string, data []byte) int {
	const tagOrientation, entrySize = 0x0112, 12
	tiff := bytes.TrimPrefix(findEXIF(kind, data), []byte(exifPrefix))
	if len(tiff) < 8 {
		return 1
	}
	var order binary.ByteOrder = binary.BigEndian
	if tiff[0] == 'I' {
		order = binary.LittleEndian
	}
	_, directory := cut(tiff, int64(order.Uint32(tiff[4:])))
	if len(directory) < 2 {
		return 1
	}
	for n, entries := order.Uint16(directory), directory[2:]; n > 0 && len(entries) >= entrySize; n, entries = n-1, entries[entrySize:] {
		if value := order.Uint16(entries[8:]); order.Uint16(entries) == tagOrientation && value >= 1 && value <= 8 {
			return int(value)
		}
	}
	return 1
}

// findEXIF returns the EXIF block of an image, or nil.
func findEXIF(kind string, data []byte) []byte {
	for name, body := range chunks(kind, data) {
		if name == "eXIf" || name == "EXIF" || name == markerEXIF && bytes.HasPrefix(body, []byte(exifPrefix)) {
			return body
		}
	}
	return nil
}

// findChunk returns the body of the first chunk with a name, or nil.
func findChunk(kind string, data []byte, want string) []byte {
	for name, body := range chunks(kind, data) {
		if name == want {
			return body
		}
	}
	return nil
}

// chunks yields the name and body of each part of a file. A JPEG segment's name is its marker,
// and the body of its first scan is the rest of the file.
func chunks(kind string, file []byte) iter.Seq2[string, []byte] {
	if kind == typeWebP {
		_, file = cut(file, 12)
		return riffChunks(file)
	}
	return func(yield func(string, []byte) bool) {
		var body []byte
		switch kind {
		case typeJPEG: // marker, length and body
			for _, data := cut(file, 2); len(data) >= 4; {
				if !beginsSegment(data) {
					data = data[1:]
					continue
				}
				marker := string(data[1:2])
				if marker == markerScan {
					yield(marker, data[4:])
					return
				}
				if body, data = cut(data[4:], max(0, int64(binary.BigEndian.Uint16(data[2:]))-2)); !yield(marker, body) {
					return
				}
			}
		case typePNG: // length, name, body and checksum
			for _, data := cut(file, 8); len(data) >= 8; _, data = cut(data, 4) {
				name := string(data[4:8])
				if body, data = cut(data[8:], int64(binary.BigEndian.Uint32(data))); !yield(name, body) || name == "IEND" {
					return
				}
			}
		}
	}
}

// beginsSegment reports whether two bytes of a JPEG file are a marker other than a restart. Decoders skip all else.
func beginsSegment(data []byte) bool {
	return data[0] == 0xff && data[1] != 0xff && data[1] != 0 && data[1]&0xf8 != 0xd0
}

// riffChunks reads name, length and body, which is padded to an even length.
func riffChunks(all []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		var body []byte
		for data := all; len(data) >= 8; _, data = cut(data, int64(len(body)&1)) {
			name := string(data[:4])
			if body, data = cut(data[8:], int64(binary.LittleEndian.Uint32(data[4:]))); !yield(name, body) {
				return
			}
		}
	}
}

func riffChunk(name string, body []byte) []byte {
	return slices.Concat(binary.LittleEndian.AppendUint32([]byte(name), uint32(len(body))), body, make([]byte, len(body)&1))
}

func pngChunk(name string, body []byte) []byte {
	c := slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(body))), []byte(name), body)
	return binary.BigEndian.AppendUint32(c, crc32.ChecksumIEEE(c[4:]))
}

// cut splits data after n bytes, or at its end.
func cut(data []byte, n int64) (before, after []byte) {
	n = min(n, int64(len(data)))
	return data[:n], data[n:]
}
