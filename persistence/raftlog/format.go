package raftlog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// position is a byte of a segment, not counting sector trailers; see fileOffset.
type position struct{ seg, off uint32 }

func (p position) before(q position) bool {
	return p.seg < q.seg || p.seg == q.seg && p.off < q.off
}

const (
	// sector is the smallest unit that storage writes atomically.
	sector = 512
	word   = 8

	headBytes = 16
	footBytes = 8
	footMagic = 0x6b6f6f52 // "Rook"; keeps the last word of a frame from being zero
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frames computes and verifies the checksums of one log.
type frames struct{ log uint64 } // the log's random id

// seed makes checksums differ between logs, segments and offsets. The finalizer is that of
// splitmix64.
func (f frames) seed(at position) uint32 {
	z := f.log ^ (uint64(at.seg)<<32 | uint64(at.off))
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return uint32(z ^ z>>31)
}

func padded(n int) int     { return (n + word - 1) &^ (word - 1) }
func frameBytes(n int) int { return headBytes + padded(n) + footBytes }

// openFrame reserves a head at the end of buf.
func openFrame(buf []byte) []byte { return append(buf, make([]byte, headBytes)...) }

// closeFrame pads the body of the frame that begins at start and reserves its tail. finish
// fills in head and tail once the position is known.
func closeFrame(buf []byte, start int) []byte {
	body := len(buf) - start - headBytes
	binary.LittleEndian.PutUint32(buf[start+4:], uint32(body))
	return append(buf, make([]byte, padded(body)-body+footBytes)...)
}

// finish completes the frames in buf, which will be written at that position.
func (f frames) finish(buf []byte, at, synced position) {
	for len(buf) > 0 {
		n := frameBytes(int(binary.LittleEndian.Uint32(buf[4:])))
		frame := buf[:n]
		binary.LittleEndian.PutUint32(frame[8:], synced.seg)
		binary.LittleEndian.PutUint32(frame[12:], synced.off)
		head := crc32.Update(f.seed(at), castagnoli, frame[4:headBytes])
		binary.LittleEndian.PutUint32(frame, head)
		foot := frame[n-footBytes:]
		binary.LittleEndian.PutUint32(foot, crc32.Update(head, castagnoli, frame[headBytes:n-footBytes]))
		binary.LittleEndian.PutUint32(foot[4:], footMagic)
		buf = buf[n:]
		at.off += uint32(n)
	}
}

// head is the checked head of a frame.
type head struct {
	body   int // bytes, without padding
	synced position
}

// readHead returns false if the head fails its checksum.
func (f frames) readHead(b []byte, at position) (head, bool) {
	if len(b) < headBytes {
		return head{}, false
	}
	if binary.LittleEndian.Uint32(b) != crc32.Update(f.seed(at), castagnoli, b[4:headBytes]) {
		return head{}, false
	}
	h := head{
		body: int(binary.LittleEndian.Uint32(b[4:])),
		synced: position{
			seg: binary.LittleEndian.Uint32(b[8:]),
			off: binary.LittleEndian.Uint32(b[12:]),
		},
	}
	return h, h.body > 0 && h.synced.seg > 0
}

// readFrame returns the head and body of the frame at the start of b, or false if the frame
// fails its checksum.
func (f frames) readFrame(b []byte, at position) (head, []byte, bool) {
	h, ok := f.readHead(b, at)
	if !ok || h.body > len(b) || frameBytes(h.body) > len(b) {
		return h, nil, false
	}
	n := frameBytes(h.body)
	foot := b[n-footBytes : n]
	sum := crc32.Update(binary.LittleEndian.Uint32(b), castagnoli, b[headBytes:n-footBytes])
	if binary.LittleEndian.Uint32(foot) != sum || binary.LittleEndian.Uint32(foot[4:]) != footMagic {
		return h, nil, false
	}
	return h, b[headBytes : headBytes+h.body], true
}

// torn reports whether the bad frame at off may have been only partly written. If so, its part
// in some sector is missing and reads as zeros. Only the last word of each part is examined,
// because a sector can be written out while the frame is still being copied into it from the
// front. The first and last words of a frame are never zero. A body may hold zeros, which can
// make damage to that one frame look like a torn write.
func (f frames) torn(seg []byte, off int, seq uint32) bool {
	if off+word <= len(seg) && isZero(seg[off:off+word]) {
		return true
	}
	end := off + headBytes
	if h, ok := f.readHead(seg[off:], position{seq, uint32(off)}); ok {
		end = off + frameBytes(h.body)
	}
	if end > len(seg) {
		return false // nothing is ever written there
	}
	for off < end {
		next := min((off/payload+1)*payload, end)
		if isZero(seg[next-word : next]) {
			return true
		}
		off = next
	}
	return false
}

// claims returns the furthest synced position that any frame head in b records, even if its
// body is corrupt. b must be aligned like a frame.
func (f frames) claims(b []byte, at position) position {
	b = b[:min(len(b), lengthWithoutZeros(b)+sector)] // a head may end in zeros
	var furthest position
	for len(b) >= headBytes {
		if binary.LittleEndian.Uint64(b) != 0 {
			h, ok := f.readHead(b, at)
			if ok && !at.before(h.synced) && furthest.before(h.synced) {
				furthest = h.synced
			}
		}
		b = b[word:]
		at.off += word
	}
	return furthest
}

func isZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// lengthWithoutZeros returns where the zeros at the end of b begin. They can be most of a segment.
func lengthWithoutZeros(b []byte) int {
	for len(b) >= page && isZero(b[len(b)-page:]) {
		b = b[:len(b)-page]
	}
	return len(bytes.TrimRight(b, "\x00"))
}

const (
	formatVersion = 2
	segmentMagic  = "RookSeg\n"
	segmentHeader = payload // the first frame is never in the header's sector
)

// segmentInfo is a segment's header.
type segmentInfo struct {
	log  uint64
	seq  uint32
	size uint32
}

func (s segmentInfo) encode() []byte {
	b := make([]byte, 0, 64)
	b = append(b, segmentMagic...)
	b = binary.LittleEndian.AppendUint32(b, formatVersion)
	b = binary.LittleEndian.AppendUint32(b, s.seq)
	b = binary.LittleEndian.AppendUint64(b, s.log)
	b = binary.LittleEndian.AppendUint32(b, s.size)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

const segmentInfoBytes = 32

// decodeSegmentInfo decodes the header of the log's segment seq. reason is not empty if the
// header is invalid.
func decodeSegmentInfo(b []byte, log uint64, seq uint32) (info segmentInfo, reason string) {
	if len(b) < sector {
		return info, "the file is shorter than a segment's header"
	}
	sum := crc32.Checksum(b[:segmentInfoBytes-4], castagnoli)
	if string(b[:8]) != segmentMagic || binary.LittleEndian.Uint32(b[segmentInfoBytes-4:]) != sum {
		return info, "checksum mismatch in the segment header"
	}
	if !isZero(b[segmentInfoBytes:sector]) {
		return info, "the segment's header does not end in zeros"
	}
	info = segmentInfo{
		seq:  binary.LittleEndian.Uint32(b[12:]),
		log:  binary.LittleEndian.Uint64(b[16:]),
		size: binary.LittleEndian.Uint32(b[24:]),
	}
	switch version := binary.LittleEndian.Uint32(b[8:]); {
	case version != formatVersion:
		return info, fmt.Sprintf("the file has format %d, but this version of Rookery reads format %d", version, formatVersion)
	case info.log != log:
		return info, "the segment belongs to another log"
	case info.seq != seq:
		return info, fmt.Sprintf("the header belongs to segment %d", info.seq)
	case int(info.size) != len(b):
		return info, fmt.Sprintf("the file has %d bytes, its header says %d", len(b), info.size)
	}
	return info, ""
}
