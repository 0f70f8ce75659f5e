package picture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"slices"
)

// stripAnimation returns an animation with only its frames, timing and colours, or nil for a still image.
func stripAnimation(kind string, data []byte, c colours) ([]byte, error) {
	switch {
	case kind == typeGIF:
		if stripped, frames, err := stripGIF(data); err != nil || frames > 1 {
			return stripped, err
		}
	case kind == typeWebP && findChunk(kind, data, "ANMF") != nil:
		return stripWebP(data, c.profile)
	case kind == typePNG && findChunk(kind, data, "acTL") != nil:
		stripped := bytes.Clone(data[:8])
		for name, body := range chunks(kind, data) {
			if slices.Contains([]string{"IHDR", "PLTE", "tRNS", "acTL", "fcTL", "IDAT", "fdAT", "IEND"}, name) {
				stripped = append(stripped, pngChunk(name, body)...)
			}
		}
		return c.addToPNG(stripped), nil
	}
	return nil, nil
}

// The sizes of a VP8X chunk and of the start of an ANMF chunk, and the flags of the former (RFC 9649, section 2.7).
const (
	webpHeader, webpFrameHeader          = 10, 16
	webpAnimated, webpAlpha, webpProfile = 0x02, 0x10, 0x20
)

func webpFile(chunks ...[]byte) []byte {
	return riffChunk("RIFF", append([]byte("WEBP"), slices.Concat(chunks...)...))
}

// webpPixels copies the chunks that hold one image.
func webpPixels(all iter.Seq2[string, []byte]) (kept []byte) {
	for name, body := range all {
		if name == "ALPH" || name == "VP8 " || name == "VP8L" {
			kept = append(kept, riffChunk(name, body)...)
		}
	}
	return kept
}

func stripWebP(data, profile []byte) ([]byte, error) {
	header := bytes.Clone(findChunk(typeWebP, data, "VP8X"))
	if len(header) != webpHeader || int64(binary.LittleEndian.Uint32(data[4:]))+8 > int64(len(data)) {
		return nil, errors.New("the WebP file is damaged")
	}
	var kept []byte
	if header[0] &= webpAnimated | webpAlpha; profile != nil {
		header[0] |= webpProfile
		kept = riffChunk("ICCP", profile)
	}
	for name, body := range chunks(typeWebP, data) {
		if name == "ANIM" || name == "ANMF" {
			start, frame := cut(body, webpFrameHeader)
			kept = append(kept, riffChunk(name, slices.Concat(start, webpPixels(riffChunks(frame))))...)
		}
	}
	return webpFile(riffChunk("VP8X", header), kept), nil
}

// stillWebP returns a file's only or first image in a form that package webp reads. That package
// refuses animations, and an alpha flag without an alpha channel.
func stillWebP(data []byte) []byte {
	_, size := cut(findChunk(typeWebP, data, "VP8X"), 4)
	pixels := webpPixels(chunks(typeWebP, data))
	if frame := findChunk(typeWebP, data, "ANMF"); len(frame) > webpFrameHeader {
		size, pixels = frame[6:12], webpPixels(riffChunks(frame[webpFrameHeader:]))
	}
	if !bytes.HasPrefix(pixels, []byte("ALPH")) {
		return webpFile(pixels)
	}
	return webpFile(riffChunk("VP8X", append([]byte{webpAlpha, 0, 0, 0}, size...)), pixels)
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
