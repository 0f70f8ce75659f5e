package e2ee

import (
	"encoding/hex"
	"strings"
	"time"

	"github.com/google/uuid"
)

// A former member gets a copy of a deletion, and can report an unreadable copy only by the copy's id. The application
// knows only the deletion. So a copy's id begins with a hash of the deletion's id, the stem, and each device of the
// sender notes the stems of its user's deletions.

const (
	stemSize   = 12 // hexadecimal digits; the UUID's version follows
	copySuffix = "e2eede1e"
)

// ownDeletion is a deletion that this user has sent to a group.
type ownDeletion struct {
	groupMessage
	Expires time.Time
}

func stemOf(deletionID string) string {
	return hex.EncodeToString(keyedHash([]byte("rookery deletion v1"), canonicalID(deletionID)))[:stemSize]
}

func newCopyID(deletionID string) string {
	random := canonicalID(uuid.NewString())
	id, _ := uuid.Parse(stemOf(deletionID) + random[stemSize:len(random)-len(copySuffix)] + copySuffix) // it has 32 digits
	return id.String()
}

func isCopyID(id string) bool { return strings.HasSuffix(canonicalID(id), copySuffix) }

// noteOwnDeletion also passes on the reports that have overtaken the deletion.
func (rs *resender) noteOwnDeletion(group, id string) {
	stem := stemOf(id)
	rs.env.putNote(prefixOwnDeleted, stem, ownDeletion{groupMessage{group, id}, rs.env.now().Add(noteRetention)})

	for _, key := range rs.env.store.keys(prefixReports + stem) {
		copyID, user, _ := strings.Cut(key[len(prefixReports):], "/")
		if r := (reportRecord{}); isCopyID(copyID) && rs.env.store.get(key, &r) && !r.Readable {
			rs.notifyReadability(CannotRead, id, Conversation{Group: group}, user)
		}
	}
}

// originalOf returns the id and the conversation under which the application knows a reported message.
// The id is "" for the copy of a deletion that this device does not have.
func (rs *resender) originalOf(id string, to Conversation) (string, Conversation) {
	if !isCopyID(id) || uuid.Validate(id) != nil {
		return id, to
	}
	var d ownDeletion
	rs.env.store.get(prefixOwnDeleted+canonicalID(id)[:stemSize], &d)
	return d.ID, Conversation{Group: d.Group}
}

// copyRefused reports a former member who has devices, and gets no copy that they could report.
func (rs *resender) copyRefused(id string, to Conversation) {
	if len(rs.directory.peer(to.User).Devices) > 0 {
		rs.exclude(exclusion{ID: id, To: to, Users: []string{to.User}, Correctable: true})
	}
}
