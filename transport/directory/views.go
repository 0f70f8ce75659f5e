package directory

import (
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// This file defines the JSON representation of accounts in the admin API and the server API.

// UserPageMax is the maximum number of users in a page.
const UserPageMax = 1000

// User is an account in a list.
type User struct {
	User      string    `json:"user"`
	Name      string    `json:"name"`
	CreatedAt time.Time `json:"createdAt"`
	Banned    bool      `json:"banned"`
	// BannedUntil is zero unless the ban has an expiry time.
	BannedUntil time.Time `json:"bannedUntil,omitzero"`
}

// UserPage is the response of GET /v1/users.
type UserPage struct {
	Users []User `json:"users"`
	Next  string `json:"next"`
	End   bool   `json:"end"`
}

// UserDetails is the response of GET /v1/users/{id}.
type UserDetails struct {
	User
	HasPassword    bool         `json:"hasPassword"`
	Devices        []UserDevice `json:"devices"`
	MailboxEntries uint32       `json:"mailboxEntries"`
	MailboxBytes   uint64       `json:"mailboxBytes,string"`
	Groups         uint32       `json:"groups"`
	Blocks         uint32       `json:"blocks"`
}

// UserDevice is a linked device. Waiting is the number of queued entries that the device has not acknowledged.
type UserDevice struct {
	Device   uint32    `json:"device"`
	Name     string    `json:"name"`
	LinkedAt time.Time `json:"linkedAt"`
	LastSeen time.Time `json:"lastSeen"`
	Online   bool      `json:"online"`
	Waiting  uint32    `json:"waiting"`
}

// NewUserPage returns the page of users whose ids sort after the given id.
func NewUserPage(after string, users []*nodepb.UserSummary, end bool) UserPage {
	page := UserPage{Users: []User{}, Next: after, End: end}
	for _, u := range users {
		page.Users, page.Next = append(page.Users, userOf(u)), u.GetUser()
	}
	return page
}

func fromMillis(ms uint64) time.Time { return time.UnixMilli(int64(ms)).UTC() }

func userOf(u *nodepb.UserSummary) User {
	out := User{User: u.GetUser(), Name: u.GetName(), CreatedAt: fromMillis(u.GetCreated()), Banned: u.GetBanned()}
	if u.GetBannedUntil() != 0 {
		out.BannedUntil = fromMillis(u.GetBannedUntil())
	}
	return out
}

// NewUserDetails converts the details that a user's actor reports to their JSON representation.
func NewUserDetails(u *nodepb.UserDetails) UserDetails {
	out := UserDetails{
		User: userOf(u.GetSummary()), HasPassword: u.GetHasPassword(), Devices: []UserDevice{},
		MailboxEntries: u.GetEntries(), MailboxBytes: u.GetBytes(), Groups: u.GetGroups(), Blocks: u.GetBlocks(),
	}
	for _, d := range u.GetDevices() {
		out.Devices = append(out.Devices, UserDevice{
			Device: d.GetRow().GetDevice(), Name: d.GetRow().GetName(), LinkedAt: fromMillis(d.GetRow().GetLinked()),
			LastSeen: fromMillis(d.GetLastSeen()), Online: d.GetOnline(), Waiting: d.GetWaiting(),
		})
	}
	return out
}
