// Package tus holds what the REST API and the media service share about resumable uploads.
package tus

import (
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Action is what a Request does.
type Action string

// The actions.
const (
	Describe  Action = "describe"
	Append    Action = "append"
	Terminate Action = "terminate"
)

// Request is a call about an upload. It travels between nodes as JSON.
type Request struct {
	Action  Action `json:"action"`
	ID      string `json:"id"`
	Owner   string `json:"owner"`
	Account uint64 `json:"account"`
	// Offset is where an Append begins, and Size is the least that it brings.
	Offset int64 `json:"offset"`
	Size   int64 `json:"size"`
}

// State describes an upload. It is stored, and travels between nodes, as JSON.
type State struct {
	Length int64 `json:"length"`
	// Offset is how many bytes are synced.
	Offset int64 `json:"offset"`
	// Metadata is the header Upload-Metadata as the client sent it.
	Metadata string    `json:"metadata,omitempty"`
	Expires  time.Time `json:"expires"`
	// Media is the media id, once the file is stored.
	Media string `json:"media,omitempty"`
	// JustStored is true for the call that stored the file.
	JustStored bool `json:"justStored,omitempty"`
}

const idPrefix = "u_"

// NewID returns a new id for an upload that this node keeps.
func NewID(node string) string { return idPrefix + ident.RandomPart() + "_" + node }

// NodeOf returns the node that an id names, or "" if the text is no id.
func NodeOf(id string) string {
	rest, ok := strings.CutPrefix(id, idPrefix)
	if random, node, _ := strings.Cut(rest, "_"); ok && ident.IsRandomPart(random) {
		return node
	}
	return ""
}

// NotFound is the fault for an upload that does not exist, or is another account's.
func NotFound() *nodepb.Fault {
	return fault.New(fault.NotFound, "", "upload: there is no such upload; it may have expired or been deleted")
}

// TooLong is the fault for more bytes than an upload has declared.
func TooLong(length int64) *nodepb.Fault {
	return fault.New(fault.PayloadTooLarge, "", "body: goes beyond the %d bytes in Upload-Length", length)
}
