package e2ee

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The keys of the records, with the type of each value.
const (
	keyAccount       = "account"  // accountRecord
	keyCounter       = "counter"  // the last tick
	keyAudience      = "audience" // the Source of each contact
	keyShared        = "shared"   // the last value of Share
	keyForbidden     = "forbid"   // true while the server forbids encryption
	prefixPlaintext  = "plain/"   // + conversation: agreement
	prefixPeer       = "peer/"    // + user: peerRecord
	prefixSessions   = "olm/"     // + address: sessionsRecord
	prefixLast       = "last/"    // + address/conversation: the highest number of a message
	prefixGaps       = "gaps/"    // + address/conversation: gapsRecord
	prefixGroup      = "group/"   // + group: groupRecord
	prefixMembers    = "members/" // + group: the tick at which each member was first seen
	prefixRoster     = "roster/"  // + group: rosterRecord
	prefixAdmins     = "admins/"  // + group: adminsRecord
	prefixRemoval    = "remove/"  // + id of a deletion, or key of an edit: the path to remove
	prefixFormer     = "former/"  // + id of a deletion: formerRecord
	prefixEdits      = "edit/"    // + conversation/target/id/author: noteRecord
	prefixDeleted    = "deleted/" // + group/id/author: noteRecord
	prefixOwnDeleted = "stem/"    // + stem: ownDeletion
	prefixNewest     = "newest/"  // + user or group: about the time of the newest message
	prefixDemoted    = "demoted/" // + group: demotions
	prefixWritten    = "written/" // + user: written
	prefixSenderKeys = "key/"     // + address/group/session id: senderKeyRecord
	prefixReports    = "report/"  // + id/user: reportRecord
	prefixRead       = "read/"    // + slot: readRecord
	prefixSent       = "sent/"    // + id: sentRecord
	prefixWaiting    = "wait/"    // + tick: entry
	prefixReady      = "ready/"   // + tick: Item
	prefixStatus     = "status/"  // + user/hash: statusRecord

	// Open converts these records of earlier releases.
	oldPrefixShares     = "shares/"
	oldPrefixSenderKeys = "megolm/" // + group/address
)

// store holds all records in memory, and remembers which have changed.
type store struct {
	records map[string][]byte
	before  map[string][]byte // the value at the last flush, for each key written since
}

func (s *store) load(records []Record) error {
	s.records, s.before = map[string][]byte{}, map[string][]byte{}
	for _, r := range records {
		if !json.Valid(r.Value) {
			return fmt.Errorf("the encryption record %q is damaged", r.Key)
		}
		s.records[r.Key] = r.Value
	}
	return nil
}

// get decodes a record into v, and reports whether there is one.
func (s *store) get(key string, v any) bool {
	value, ok := s.records[key]
	return ok && json.Unmarshal(value, v) == nil
}

// put stores v, and returns its size.
func (s *store) put(key string, v any) int {
	s.remember(key)
	s.records[key] = toJSON(v)
	return len(s.records[key])
}

func (s *store) delete(key string) {
	s.remember(key)
	delete(s.records, key)
}

func (s *store) remember(key string) {
	if _, ok := s.before[key]; !ok {
		s.before[key] = s.records[key]
	}
}

// keys returns the keys with a prefix, in order.
func (s *store) keys(prefix string) []string {
	var keys []string
	for key := range s.records {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// expiry returns the Expires field of a record.
func (s *store) expiry(key string) time.Time {
	var record struct{ Expires time.Time }
	s.get(key, &record)
	return record.Expires
}

// trim deletes those of the records that expire first, until at most limit are left.
func (s *store) trim(keys []string, limit int) {
	if len(keys) <= limit {
		return
	}
	expires := map[string]time.Time{}
	for _, key := range keys {
		expires[key] = s.expiry(key)
	}
	slices.SortStableFunc(keys, func(a, b string) int { return expires[a].Compare(expires[b]) })
	for _, key := range keys[:len(keys)-limit] {
		s.delete(key)
	}
}

func (s *store) flush() []Record {
	var writes []Record
	for _, key := range slices.Sorted(maps.Keys(s.before)) {
		if value := s.records[key]; !bytes.Equal(value, s.before[key]) {
			writes = append(writes, Record{Key: key, Value: value})
		}
	}
	s.before = map[string][]byte{}
	return writes
}

// tickKey sorts in the order of the ticks.
func tickKey(prefix string, tick uint64) string { return fmt.Sprintf("%s%020d", prefix, tick) }

// toJSON encodes one of this package's own types, which cannot fail.
func toJSON(v any) []byte {
	encoded, _ := json.Marshal(v)
	return encoded
}
