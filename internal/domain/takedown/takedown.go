// Package takedown describes the uploads that were taken down, so that a restore can leave them
// out. A list is stored without encryption, so it names them only by hashes. No hash fits the
// uploads of an unrelated cluster.
package takedown

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Marks has, by hash, the time in Unix milliseconds up to which uploads are taken down.
type Marks map[string]uint64

// Always is the time of a mark that covers every upload. JSON tools keep it exact.
const Always = 1<<53 - 1

func hash(kind, a string, b any) string {
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "rookery takedown %s %s %v", kind, a, b)))
}

// File stands for a stored file. Its name outlasts a restore, and a later upload gets another.
func File(name string) string { return hash("file", name, "") }

// Bytes stands for all files with the same bytes as a valid media id. The scope is a cluster's id, or
// its lineage.
func Bytes(scope, id string) string { return hash("bytes", scope, ident.ActorOfMedia(id)) }

// Account stands for the ids that an account has uploaded.
func Account(user string, account uint64) string { return hash("account", user, account) }

// Cover reports whether an id of the named file was taken down.
func (m Marks) Cover(cluster, lineage, name, id string, row *storepb.MediaRow) bool {
	until := max(m[File(name)], m[Bytes(cluster, id)], m[Bytes(lineage, id)], m[Account(row.GetOwner(), row.GetAccount())])
	return until != 0 && row.GetCreated() <= until
}

// Add makes m cover all that other does.
func (m Marks) Add(other Marks) {
	for h, until := range other {
		m[h] = max(m[h], until)
	}
}

// Include reports whether m covers all that other does.
func (m Marks) Include(other Marks) bool {
	for h, until := range other {
		if m[h] < until {
			return false
		}
	}
	return true
}

// Records returns the marks as entries of [ident.TakedownJournal].
func (m Marks) Records() (records []*storepb.JournalRecord) {
	for _, h := range slices.Sorted(maps.Keys(m)) {
		records = append(records, &storepb.JournalRecord{Key: fmt.Sprintf("%s %d", h, m[h])})
	}
	return records
}

// AddRecord is the reverse of Records.
func (m Marks) AddRecord(r *storepb.JournalRecord) error {
	var h string
	var until uint64
	if _, err := fmt.Sscan(r.GetKey(), &h, &until); err != nil {
		return fmt.Errorf("record %d of the takedowns is damaged: %w", r.GetNumber(), err)
	}
	m[h] = max(m[h], until)
	return nil
}

// List holds every takedown that a cluster had confirmed at a time.
type List struct {
	Cluster string    `json:"cluster"`
	AsOf    time.Time `json:"asOf"`
	Marks   Marks     `json:"marks"`
	// Era tells when the cluster was restored, if it was.
	Era uint32 `json:"era,omitempty"`
	// Checksum is set by Encode.
	Checksum string `json:"checksum"`
}

func (l List) sum() (string, error) {
	l.Checksum = ""
	data, err := json.Marshal(l)
	return fmt.Sprintf("%x", sha256.Sum256(data)), err
}

// Encode returns the list as JSON.
func (l List) Encode() (data []byte, err error) {
	if len(l.Marks) > limits.TakedownMarks {
		return nil, fmt.Errorf("the list of takedowns has more than %d entries", limits.TakedownMarks)
	}
	if l.Checksum, err = l.sum(); err != nil {
		return nil, err
	}
	return json.Marshal(l)
}

// Decode reads and verifies what Encode has returned.
func Decode(data []byte) (l List, err error) {
	err = json.Unmarshal(data, &l)
	if sum, sumErr := l.sum(); err != nil || sum != l.Checksum {
		return List{}, fmt.Errorf("it is damaged, or not a list of takedowns: %w", cmp.Or(err, sumErr, errors.New("the checksum is wrong")))
	}
	return l, nil
}
