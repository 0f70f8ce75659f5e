package user

import (
	"bytes"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Listing conversations needs a few rows for each peer. A long list does not fit into the row
// cache, so each Get would read from the store. The peers in one part of the list have adjacent
// rows, so one scan per kind of row reads them all.

const (
	// scannedPeers is the smallest number of peers for which scans cost less than a Get of each row.
	scannedPeers = 32
	// scannedRowsPerPeer limits the length of a scan. A busy chat has many Result rows, of which the
	// list needs only one.
	scannedRowsPerPeer = 4
)

// peerRows is actor.Rows for a range of peers. The first Get of a kind scans that kind's rows in the range.
type peerRows struct {
	actor.Rows
	first, last []byte // the range, as values of mailbox.Peer
	limit       int    // maximum number of rows in one scan
	scanned     map[byte]*scannedRows
}

type scannedRows struct {
	values map[string][]byte // row values, by key suffix
	end    []byte            // the first suffix that the scan has left unread, or nil if it has read the whole range
}

// withScans wraps rows so that the rows of the given peers are read by scans. peers must be sorted values of peerKey.
func withScans(rows actor.Rows, peers []string) actor.Rows {
	if len(peers) < scannedPeers {
		return rows
	}
	return &peerRows{
		Rows: rows, first: []byte(peers[0]), last: []byte(peers[len(peers)-1]),
		limit: scannedRowsPerPeer * len(peers), scanned: map[byte]*scannedRows{},
	}
}

// Get implements actor.Rows.
func (r *peerRows) Get(kind byte, suffix []byte) (value []byte, ok bool, err error) {
	if !isListedPerPeer(mailbox.Kind(kind)) || bytes.Compare(suffix, r.first) < 0 || r.followsRange(suffix) {
		return r.Rows.Get(kind, suffix)
	}
	if r.scanned[kind] == nil {
		if r.scanned[kind], err = r.scan(kind); err != nil {
			return nil, false, err
		}
	}

	rows := r.scanned[kind]
	if rows.end != nil && bytes.Compare(suffix, rows.end) >= 0 {
		return r.Rows.Get(kind, suffix)
	}
	value, ok = rows.values[string(suffix)]
	return value, ok, nil
}

func isListedPerPeer(kind mailbox.Kind) bool {
	switch kind {
	case mailbox.Watermark, mailbox.Result, mailbox.Sent, mailbox.Receipt, table.Mutes:
		return true
	}
	return false
}

func (r *peerRows) followsRange(suffix []byte) bool {
	return bytes.Compare(suffix, r.last) > 0 && !bytes.HasPrefix(suffix, r.last)
}

func (r *peerRows) scan(kind byte) (*scannedRows, error) {
	rows := &scannedRows{values: map[string][]byte{}}
	err := r.Scan(kind, nil, r.first, func(suffix, value []byte) error {
		if r.followsRange(suffix) {
			return actor.SkipRest
		}
		if len(rows.values) == r.limit {
			rows.end = bytes.Clone(suffix)
			return actor.SkipRest
		}
		rows.values[string(suffix)] = bytes.Clone(value)
		return nil
	})
	return rows, err
}
