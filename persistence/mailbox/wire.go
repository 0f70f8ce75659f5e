package mailbox

import (
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Batches are never decoded: the value of a row is the bytes of a field in the log.
// Generated code would add at least 3.8 µs to the mutations of one message, a
// quarter of its cost, to decode them and encode the rows (BenchmarkExpand,
// BenchmarkEncode).
//
// The check below refuses all that decoding would, and also: a repeated singular
// field, which could give a row its key from one occurrence and its value from
// both; a field from a newer version; and a number that overflows its type.

// form is the type of a field.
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

// maxField is the highest number of a field. Those above 15 have tags of two bytes, of which the
// first holds the whole number and the second is 1.
const maxField = 31

type rule struct {
	form  form
	count count
	of    *shape // of a part
}

// shape lists the fields that a message may have.
type shape struct {
	name  string
	rules [maxField + 1]rule
}

var errMalformed = errors.New("malformed")

func (s *shape) errorf(num byte, format string, args ...any) error {
	return fmt.Errorf("%s: field %d: %w", s.name, num, fmt.Errorf(format, args...))
}

// check validates an encoded message and everything in it.
func (s *shape) check(b []byte) error {
	var seen uint32
	for at := 0; at < len(b); {
		num, wire := b[at]>>3, b[at]&7
		at += int(b[at] >> 7)
		if num > 15 && (at == len(b) || b[at] != 1) || s.rules[num].form == absent {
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

// bit is the field's bit in the set of fields seen.
func (c count) bit(num byte) uint32 {
	switch c {
	case many:
		return 0
	case choice:
		return 1
	default:
		return 1 << num
	}
}

// number reads a varint at a position, and returns where it ends, or 0 if it is malformed.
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

// check validates the body of a length-delimited field.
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

// fields iterates over a checked message. It keeps the current field in itself, because
// returning one by value causes a store-forwarding stall.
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
	if f.n, f.end = number(f.message, f.end+1+int(tag>>7)); tag&7 == wireBytes {
		f.end += int(f.n)
	}
	return true
}

// body returns the current length-delimited field. It is never nil.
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
