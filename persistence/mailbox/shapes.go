package mailbox

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rookery-im/rookery/internal/invariant"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The numbers of the fields that are read here. TestExpandIsDecodeAndEncode checks them.
const (
	batchTerm, batchNow, batchMutations = 1, 2, 3

	mutationUser       = 1
	mutationAccept     = 2
	mutationAppend     = 3
	mutationProgress   = 4
	mutationRow        = 5
	mutationOutboxPut  = 6
	mutationOutboxTrim = 7
	mutationInboxMark  = 8

	acceptPeer, acceptDevice, acceptSender, acceptResults, acceptEntry, acceptMailbox   = 1, 2, 3, 4, 5, 6
	appendEntry, appendReplaces, appendReceiptRow, appendMailbox                        = 1, 2, 3, 4
	progressCursors, progressHead, progressDeleted, progressWatermarks, progressMailbox = 1, 2, 3, 4, 5
	rowKey, rowValue                                                                    = 1, 2
	putShard, putNumber, putStep                                                        = 1, 2, 3
	trimShard, trimFirst, trimLast                                                      = 1, 2, 3
	markShard, markNumber                                                               = 1, 2

	entrySeq               = 1
	senderAccepted         = 3
	receiptRowReceipt      = 2
	receiptPeer, receiptBy = 1, 2
	watermarkPeer          = 1
	cursorDevice           = 1
	headHead               = 1
)

// The shapes follow from the schema, so a new field needs no code here.
var (
	shapeBatch    = shapeOf((&storepb.Batch{}).ProtoReflect().Descriptor())
	shapeMutation = shapeBatch.rules[batchMutations].of
)

// keyFields are the strings that become part of a key, where their length takes one byte.
var keyFields = []protoreflect.FullName{
	"rookery.store.v1.Mutation.user", "rookery.store.v1.Accept.peer", "rookery.store.v1.Watermark.peer",
	"rookery.store.v1.Receipt.peer", "rookery.store.v1.Receipt.by",
}

// shapeOf panics if the message uses something that the reader cannot check.
func shapeOf(message protoreflect.MessageDescriptor) *shape {
	s := &shape{name: strings.ToLower(string(message.Name()))}
	for i := range message.Fields().Len() {
		f := message.Fields().Get(i)
		invariant.Check(f.Number() <= maxField, "mailbox: %s has a number above %d", f.FullName(), maxField)
		r := rule{form: formOf(f)}
		switch oneof := f.ContainingOneof(); {
		case f.IsList() && !f.IsPacked():
			r.count = many
		case oneof != nil && !oneof.IsSynthetic():
			invariant.Check(oneof.Index() == 0, "mailbox: %s has a second oneof", message.FullName())
			r.count = choice
		}
		if r.form == part {
			r.of = shapeOf(f.Message())
		}
		s.rules[f.Number()] = r
	}
	return s
}

func formOf(f protoreflect.FieldDescriptor) form {
	switch kind := f.Kind(); {
	case kind == protoreflect.MessageKind:
		return part
	case kind == protoreflect.BytesKind:
		return raw
	case kind == protoreflect.StringKind && slices.Contains(keyFields, f.FullName()):
		return id
	case kind == protoreflect.StringKind:
		return text
	case f.IsPacked() && (kind == protoreflect.Uint32Kind || kind == protoreflect.Uint64Kind):
		return packed
	case kind == protoreflect.Uint64Kind:
		return number64
	default:
		known := !f.IsList() && (kind == protoreflect.Uint32Kind || kind == protoreflect.BoolKind || kind == protoreflect.EnumKind)
		invariant.Check(known, "mailbox: %s has a type that the reader cannot check", f.FullName())
		return number32
	}
}
