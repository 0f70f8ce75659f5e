//go:build linux

package harness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// AbsentUsers are offline users with two devices each, and with queued messages.
type AbsentUsers struct {
	T      *testing.T
	Tokens map[string]string
	Sent   map[string][]string // ids by user
}

// NewAbsentUsers creates the users, and Alice, who writes to them.
func NewAbsentUsers(s *Server) *AbsentUsers {
	a := &AbsentUsers{T: s.T, Sent: map[string][]string{}}
	users := strings.Fields("bob carol dave erin frank grace heidi ivan judy kim leo mike")
	for _, user := range users {
		a.Sent[user] = nil
	}
	a.Tokens = s.People(2, append(users, "alice")...)
	return a
}

// Send sends each user a message through a node, and checks the message's time.
func (a *AbsentUsers) Send(through *Server) {
	a.T.Helper()
	alice := through.GroupDevice(a.T, a.Tokens["alice/1"])
	for user := range a.Sent {
		id := NewID()
		var sent struct {
			Time uint64 `json:"time,string"`
		}
		body := JSON(map[string]any{"id": id, "to": map[string]string{"user": user}, "payload": []byte("hello")})
		Eventually(a.T, "the message is sent", func() error { return alice.Try("POST /v1/messages", body, &sent) })
		if dated := time.UnixMilli(int64(sent.Time >> 16)); time.Since(dated).Abs() > 2*time.Minute {
			a.T.Errorf("the message to %s is dated %v", user, dated)
		}
		a.Sent[user] = append(a.Sent[user], id)
	}
}

// ExpectNothingLost checks that every device is still linked, and gets all its messages.
func (a *AbsentUsers) ExpectNothingLost(through *Server) {
	a.T.Helper()
	for user, want := range a.Sent {
		for _, device := range []string{"/1", "/2"} {
			if got, _ := WaitingIDs(a.T, through.GroupDevice(a.T, a.Tokens[user+device]).REST); !slices.Equal(got, want) {
				a.T.Errorf("%s%s gets %v, not %v", user, device, got, want)
			}
		}
	}
}

// ExpectTTLByTheClock checks that messages with a short ttl expire: a direct message, the sender's copy of that message,
// and a group message.
func (a *AbsentUsers) ExpectTTLByTheClock(through *Server) {
	a.T.Helper()
	alice := through.GroupDevice(a.T, a.Tokens["alice/1"])
	group, _ := alice.Create("bob")
	direct, inGroup := NewID(), NewID()
	for id, to := range map[string]map[string]string{direct: {"user": "bob"}, inGroup: {"group": group}} {
		alice.Do("POST /v1/messages", JSON(map[string]any{"id": id, "to": to, "payload": []byte("brief"), "ttl": "1s"}), nil)
	}

	Eventually(a.T, "the messages with a ttl have expired", func() error {
		for _, device := range []string{"bob/1", "alice/2"} {
			got, _ := WaitingIDs(a.T, through.GroupDevice(a.T, a.Tokens[device]).REST)
			if slices.Contains(got, direct) || slices.Contains(got, inGroup) {
				return fmt.Errorf("%s gets %v", device, got)
			}
		}
		if log := alice.Log(group); strings.Contains(fmt.Sprint(log), "brief") {
			return fmt.Errorf("the group's log has %v", log)
		}
		return nil
	})
}
