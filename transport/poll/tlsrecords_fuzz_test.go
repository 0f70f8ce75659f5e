package poll

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

// fixedPeer is the client of a fixedLayer.
type fixedPeer struct {
	sender
	expects trafficKeys
}

// fixedLayer returns a session that has had no handshake, and whose keys are the same in every run.
func fixedLayer(s suite) (*recordLayer, *fixedPeer) {
	size, _ := s.sizes()
	in, out := s.keys(bytes.Repeat([]byte{1}, size)), s.keys(bytes.Repeat([]byte{2}, size))
	r := newRecordLayer(&memoryConn{}, 1)
	*r.sessions.Reach(0) = session{suite: s, in: in, out: out}
	return r, &fixedPeer{sender{s, in}, out}
}

// read opens the server's records, and returns the content of each, followed by its type.
func (p *fixedPeer) read(t *testing.T, wire []byte) (records []string) {
	t.Helper()
	for len(wire) > 0 {
		size := recordHeader + int(binary.BigEndian.Uint16(wire[3:]))
		aead, _ := p.suite.newAEAD(&p.expects)
		inner, err := aead.Open(nil, p.expects.takeNonce(new([nonceLen]byte)), wire[recordHeader:size], wire[:recordHeader])
		if err != nil {
			t.Fatalf("after %q: %v", records, err)
		}
		if inner[len(inner)-1] == handshakeRecord {
			p.expects = p.suite.updated(&p.expects)
		}
		records, wire = append(records, string(inner)), wire[size:]
	}
	return records
}

// The steps of a fuzzer's script. Each is followed by a length and so many bytes.
const (
	stepSeal   = iota // the bytes are a record's content, type and padding
	stepUpdate        // likewise, and then the client changes its keys
	stepLong          // likewise, behind almost a whole record of data
	stepForge         // the bytes go on the wire as they are
	stepReplay        // the last record goes on the wire again
	steps
)

// play returns a script's stream, and the application data that is sealed in it.
func (p *fixedPeer) play(script []byte) (wire, data []byte) {
	var last []byte
	for len(script) >= 2 && len(wire) < 4*plaintextMax {
		step, size := script[0]%steps, min(int(script[1]), len(script)-2)
		b := script[2 : 2+size]
		script = script[2+size:]

		switch step {
		case stepForge:
			wire = append(wire, b...)
			continue
		case stepReplay:
			wire = append(wire, last...)
			continue
		case stepLong:
			b = append(bytes.Repeat([]byte{'x'}, plaintextMax-8), b...)
		}
		last = p.raw(b)
		wire = append(wire, last...)
		if content, isData := bytes.CutSuffix(bytes.TrimRight(b, "\x00"), []byte{dataRecord}); isData {
			data = append(data, content...)
		}
		if step == stepUpdate {
			p.keys = p.suite.updated(&p.keys)
		}
	}
	return wire, data
}

// FuzzRecords: the reader delivers only what the client has sealed, once and in order, and its result does not depend
// on how the stream is cut. It answers only with key updates, and at most one last alert.
func FuzzRecords(f *testing.F) {
	f.Add([]byte("\x00\x04hi\x17\x00\x01\x06"+keyUpdate+"\x01\x16\x00\x02!\x17\x00\x03\x01\x00\x15"), uint8(0), uint16(0))
	f.Add([]byte("\x00\x03\x18\x00\x16\x01\x04\x00\x01\x00\x16\x02\x01\x17\x02\x0a123456789\x17"), uint8(1), uint16(999))
	f.Add([]byte("\x00\x02a\x17\x04\x00\x00\x02b\x17"), uint8(2), uint16(6))
	f.Add([]byte("\x03\x07\x17\x03\x03\x41\x00ab\x02\x01\x17"), uint8(0), uint16(4))
	f.Fuzz(func(t *testing.T, script []byte, which uint8, piece uint16) {
		s := suites[int(which)%len(suites)]
		whole, peer := fixedLayer(s)
		wire, sealed := peer.play(script)
		want, wantErr := whole.decrypt(0, wire, nil, 0)
		if !bytes.HasPrefix(sealed, want) {
			t.Fatalf("delivered %.80q, but %.80q was sealed", want, sealed)
		}

		cut, _ := fixedLayer(s)
		var got []byte
		var err error
		for b := range slices.Chunk(wire, 1+int(piece)%share) {
			got, err = cut.decrypt(0, b, got, 0)
			clear(b) // the loop reuses its buffer
			if held := len(cut.unusual[0].partial); held >= recordHeader+ciphertextMax {
				t.Fatalf("holds %d bytes", held)
			}
		}
		if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) || !bytes.Equal(cut.wire.out, whole.wire.out) {
			t.Fatalf("in pieces: %d bytes and %v; whole: %d and %v", len(got), err, len(want), wantErr)
		}

		answers := peer.read(t, whole.wire.out)
		for i, answer := range answers {
			isLastAlert := i == len(answers)-1 && err != nil && strings.HasSuffix(answer, "\x15")
			if answer != keyUpdate+"\x00\x16" && !isLastAlert {
				t.Fatalf("answers %q with %v", answers, err)
			}
		}
	})
}
