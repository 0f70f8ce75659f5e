package observe

import "time"

// ManifestFile is the name of the Manifest in a debug archive.
const ManifestFile = "manifest.json"

// Manifest describes a debug archive.
type Manifest struct {
	CreatedAt time.Time `json:"createdAt"`
	// AskedNode is the number of the node that received the request, or 0 if that node has not joined its cluster yet.
	AskedNode uint16 `json:"askedNode"`
	// Versions maps the number of every member to its version, including members that did not respond.
	Versions map[uint16]string `json:"versions"`
	Missing  []Missing         `json:"missing"`
}

// Missing says why a debug archive lacks a file. If File is empty, the archive lacks all files of the node.
type Missing struct {
	Node  uint16 `json:"node"`
	File  string `json:"file,omitempty"`
	Error string `json:"error"`
}
