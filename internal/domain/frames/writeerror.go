package frames

import (
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// This is the fast path for errors, which are most of what an overloaded node writes. It halves the
// allocations of a refusal in protobuf, and saves four fifths in JSON. TestAppendErrorAgrees compares
// it with the library.

// AppendError appends the frame that ErrorFrame returns.
func AppendError(dst []byte, enc Encoding, ref uint32, id string, f *nodepb.Fault) ([]byte, error) {
	parsed, err := ident.ParseMessageID(id)
	switch {
	case err != nil || len(f.GetMissing())+len(f.GetExtra()) > 0:
	case !plain(f.GetCode()) || !plain(f.GetReason()) || !plain(f.GetMessage()):
	case enc == Protobuf:
		return appendError(dst, ref, parsed[:], f), nil
	case enc == JSON:
		return appendErrorJSON(dst, ref, parsed[:], f), nil
	}
	return Append(dst, enc, ErrorFrame(ref, id, f))
}

// Field numbers of client.proto.
const (
	serverError = 13

	errorID, errorCode, errorReason, errorMessage = 1, 2, 3, 4
	errorRetryable, errorRetryAfter               = 5, 6
)

func appendError(dst []byte, ref uint32, id []byte, f *nodepb.Fault) []byte {
	// This field is optional, so false is written too.
	retryable := [...]byte{errorRetryable<<3 | byte(protowire.VarintType), byte(protowire.EncodeBool(f.GetRetryable()))}
	body := sizeBytes(textLen(id)) + sizeBytes(len(f.GetCode())) + sizeBytes(len(f.GetReason())) + sizeBytes(len(f.GetMessage())) +
		len(retryable) + sizeVarint(uint64(f.GetRetryAfterMs()))

	dst = protowire.AppendVarint(dst, uint64(sizeVarint(uint64(ref))+oneTag+protowire.SizeBytes(body)))
	dst = appendVarint(dst, serverRef, uint64(ref))
	dst = appendHead(dst, serverError, body)
	dst = appendID(dst, errorID, id)
	dst = appendString(dst, errorCode, f.GetCode())
	dst = appendString(dst, errorReason, f.GetReason())
	dst = appendString(dst, errorMessage, f.GetMessage())
	dst = append(dst, retryable[:]...)
	return appendVarint(dst, errorRetryAfter, uint64(f.GetRetryAfterMs()))
}

func appendErrorJSON(dst []byte, ref uint32, id []byte, f *nodepb.Fault) []byte {
	o := begin(dst, ref, "error")
	o.id("id", id)
	o.text("code", f.GetCode())
	o.text("reason", f.GetReason())
	o.text("message", f.GetMessage())
	o.name("retryable")
	o.dst = strconv.AppendBool(o.dst, f.GetRetryable())
	o.uint32("retryAfterMs", f.GetRetryAfterMs())
	return o.end()
}
