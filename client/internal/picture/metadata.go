package picture

import (
	"bytes"
	"encoding/binary"
	"errors"
)

const exifPrefix = "Exif\x00\x00"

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
	var body []byte
	switch kind {
	case typeJPEG: // segments of marker, length and body, up to the start of the scan
		for _, data = cut(data, 2); len(data) >= 4 && data[0] == 0xff && data[1] != 0xda; {
			if data[1] == 0xff { // padding
				data = data[1:]
				continue
			}
			marker := data[1]
			body, data = cut(data[4:], max(0, int64(binary.BigEndian.Uint16(data[2:]))-2))
			if marker == 0xe1 && bytes.HasPrefix(body, []byte(exifPrefix)) {
				return body
			}
		}
	case typePNG: // chunks of length, name, body and checksum
		for _, data = cut(data, 8); len(data) >= 8; {
			name := string(data[4:8])
			if body, data = cut(data[8:], int64(binary.BigEndian.Uint32(data))+4); name == "eXIf" {
				return body
			}
		}
	case typeWebP: // chunks of name, length and body, padded to an even length
		for _, data = cut(data, 12); len(data) >= 8; {
			name := string(data[:4])
			if body, data = cut(data[8:], (int64(binary.LittleEndian.Uint32(data[4:]))+1)&^1); name == "EXIF" {
				return body
			}
		}
	}
	return nil
}

// cut splits data after n bytes, or at its end.
func cut(data []byte, n int64) (before, after []byte) {
	n = min(n, int64(len(data)))
	return data[:n], data[n:]
}

// stripGIF copies a GIF file's frames, their timing and the loop count, and drops all
// else. It decodes nothing, because a small file can hold very many frames.
func stripGIF(data []byte) (stripped []byte, frames int, err error) {
	const extension, frame, trailer, graphicControl = 0x21, 0x2c, 0x3b, 0xf9
	errDamaged := errors.New("the GIF file is damaged")
	palette := func(flags byte) int64 { return int64(flags>>7) * 3 << (flags&7 + 1) }
	if len(data) < 13 {
		return nil, 0, errDamaged
	}
	block, data := cut(data, 13+palette(data[10]))
	stripped = append(stripped, block...)
	for len(data) > 0 && data[0] != trailer {
		end, keep := int64(2), true
		switch {
		case data[0] == frame && len(data) >= 10:
			end = 11 + palette(data[9])
			frames++
		case data[0] == extension && len(data) >= 2:
			keep = data[1] == graphicControl || bytes.HasPrefix(data[1:], []byte("\xff\x0bNETSCAPE2.0"))
		default:
			return nil, 0, errDamaged
		}
		for end < int64(len(data)) && data[end] != 0 { // sub-blocks, each after its length
			end += 1 + int64(data[end])
		}
		if end >= int64(len(data)) {
			return nil, 0, errDamaged
		}
		if block, data = cut(data, end+1); keep {
			stripped = append(stripped, block...)
		}
	}
	return append(stripped, trailer), frames, nil
}
