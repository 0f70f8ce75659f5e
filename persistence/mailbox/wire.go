package mailbox

import (
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/rookery-im/rookery/internal/limits"
)

// Batches stay encoded on their way from the log into rows: the value of a row
// is the very bytes of a field. What decoding would have refused is refused
// here, and more: a field that stands twice, which decoding would merge, so that
// a key could be of one occurrence and the value of both; a field that is not of
// this version; a number that does not fit into its type.

// form of a field.
type form uint8

const (
	absent form = iota // no such field
	number32
	number64
	text // UTF-8
	id   // text of at most limits.UserID bytes: its length takes one byte of a key
	raw
	packed // numbers of 64 bits
	part   // another message
)

// count says how often a field may stand in a message.
type count uint8

const (
	once count = iota
	many
	choice // one of all fields of this count
)

// maxField is the highest number of a field: all have tags of one byte.
const maxField = 15

type rule struct {
	form  form
	count count
	of    *shape // of a part
}

// shape is what a message of the schema may hold.
type shape struct {
	name  string
	rules [maxField + 1]rule
}

var errMalformed = errors.New("malformed")

func (s *shape) errorf(num byte, format string, args ...any) error {
	return fmt.Errorf("%s: field %d: %w", s.name, num, fmt.Errorf(format, args...))
}

// check an encoded message, and all that is in it.
func (s *shape) check(b []byte) error {
	var seen uint16
	for at := 0; at < len(b); {
		num, wire := b[at]>>3, b[at]&7
		if num > maxField || s.rules[num].form == absent {
			return s.errorf(num, "unknown; was it written by a newer version?")
		}
		r := &s.rules[num]
		bit := r.count.bit(num)
		if seen&bit != 0 {
			return s.errorf(num, "twice")
		}
		seen |= bit
		var n uint64
		var err error
		switch n, at = number(b, at+1); {
		case at == 0:
			err = errMalformed
		case r.form == number32 || r.form == number64:
			if wire != wireNumber || r.form == number32 && n > math.MaxUint32 {
				err = errMalformed
			}
		case wire != wireBytes || n > uint64(len(b)-at):
			err = errMalformed
		default:
			err = r.check(b[at:][:n])
			at += int(n)
		}
		if err != nil {
			return s.errorf(num, "%w", err)
		}
	}
	return nil
}

// bit that stands for a field among those that were seen.
func (c count) bit(num byte) uint16 {
	switch c {
	case many:
		return 0
	case choice:
		return 1
	default:
		return 1 << num
	}
}

// number reads the varint at a position, and says where it ends: at 0 where there is none.
func number(b []byte, at int) (n uint64, end int) {
	for shift := uint(0); at < len(b); shift += 7 {
		c := b[at]
		at++
		if shift == 63 && c > 1 {
			break
		}
		if n |= uint64(c&0x7f) << (shift & 63); c < 0x80 {
			return n, at
		}
	}
	return 0, 0
}

// Wire types of Protocol Buffers.
const (
	wireNumber = 0
	wireBytes  = 2
)

// check the body of a field that is no number.
func (r *rule) check(body []byte) error {
	switch r.form {
	case part:
		return r.of.check(body)
	case id:
		if len(body) > limits.UserID {
			return fmt.Errorf("an id of %d bytes", len(body))
		}
		fallthrough
	case text:
		if !utf8.Valid(body) {
			return errors.New("not UTF-8")
		}
	case packed:
		for at := 0; at < len(body); {
			if _, at = number(body, at); at == 0 {
				return errMalformed
			}
		}
	}
	return nil
}

// fields goes through a checked message. It stays in one place: a field that is handed on as
// a value is written in parts and read whole, for which the processor waits.
type fields struct {
	message []byte
	end     int // of the field at hand
	num     byte
	n       uint64 // its number, or the length of its body
}

// next is false at the end.
func (f *fields) next() bool {
	if f.end >= len(f.message) {
		return false
	}
	tag := f.message[f.end]
	f.num = tag >> 3
	if f.n, f.end = number(f.message, f.end+1); tag&7 == wireBytes {
		f.end += int(f.n)
	}
	return true
}

// body of a field that is no number; not nil, however short.
func (f *fields) body() []byte { return f.message[f.end-int(f.n) : f.end] }

// numberOf returns a number in a checked message, and partOf anything else.
func numberOf(b []byte, num byte) uint64 {
	f := fields{message: b}
	for f.next() {
		if f.num == num {
			return f.n
		}
	}
	return 0
}

func partOf(b []byte, num byte) []byte {
	f := fields{message: b}
	for f.next() {
		if f.num == num {
			return f.body()
		}
	}
	return nil
}
