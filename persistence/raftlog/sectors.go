package raftlog

import "encoding/binary"

// Each sector after the header ends in a trailer that names the segment that last wrote it,
// because a reused file still holds an earlier segment's data.
//
//	trailer   segment u32, checksum u32 over log id, segment and sector number
const (
	trailerBytes = 8
	payload      = sector - trailerBytes // of frames in a sector
)

// fileOffset converts a frame offset, which does not count trailers, to a file offset.
func fileOffset(off uint32) int64 {
	return int64(off/payload)*sector + int64(off%payload)
}

// fileBytes returns the size of a file that can hold n bytes of frames.
func fileBytes(n int) int { return (n + payload - 1) / payload * sector }

// capacity returns how many bytes of frames a file of that size can hold.
func capacity(fileBytes uint32) uint32 { return fileBytes / sector * payload }

// trailer returns the trailer of a sector of the segment seq.
func (f frames) trailer(seq, number uint32) uint64 {
	return uint64(f.seed(position{^seq, number}))<<32 | uint64(seq)
}

// image appends to dst the file's bytes for data written at that position. It adds trailers
// and pads with zeros to the end of the page, so that the kernel never reads a page just to
// write part of it.
func (f frames) image(dst, data []byte, at position, fileBytes int64) []byte {
	begin := fileOffset(at.off)
	for len(data) > 0 {
		number := at.off / payload
		n := min(len(data), int((number+1)*payload-at.off))
		dst = append(dst, data[:n]...)
		data, at.off = data[n:], at.off+uint32(n)
		dst = appendZeros(dst, int((number+1)*payload-at.off))
		dst = binary.LittleEndian.AppendUint64(dst, f.trailer(at.seg, number))
		at.off = (number + 1) * payload
	}
	end := begin + int64(len(dst))
	return appendZeros(dst, int(min((end+page-1)/page*page, fileBytes)-end))
}

func appendZeros(dst []byte, n int) []byte { return append(dst, make([]byte, n)...) }

// stripTrailers removes the trailers from a segment's file, in place. Sectors that this
// segment never wrote become zeros. bad is the offset of the first sector with a corrupt
// trailer, or the end of the content.
func (f frames) stripTrailers(file []byte, seq uint32) (content []byte, bad uint32) {
	sectors := uint32(len(file) / sector)
	bad = sectors * payload
	for n := uint32(1); n < sectors; n++ {
		from := file[n*sector : (n+1)*sector]
		trailer := binary.LittleEndian.Uint64(from[payload:])
		to := file[n*payload : (n+1)*payload]
		switch {
		case trailer == f.trailer(seq, n):
			copy(to, from)
		case trailer == 0, uint32(trailer) < seq && trailer == f.trailer(uint32(trailer), n):
			clear(to)
		default:
			bad = min(bad, n*payload)
			copy(to, from)
		}
	}
	return file[:sectors*payload], bad
}

// hasTrailer reports whether a sector ends in this segment's trailer.
func (f frames) hasTrailer(b []byte, seq, number uint32) bool {
	return binary.LittleEndian.Uint64(b[payload:]) == f.trailer(seq, number)
}
