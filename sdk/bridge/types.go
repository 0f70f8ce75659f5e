package bridge

import "github.com/rookery-im/rookery/client"

// goNames lists the Go fields that the schema names differently, mostly to avoid other languages' keywords.
var goNames = map[string][]string{
	"active": {"On"}, "clock": {"Time"}, "conversation": {"In"}, "error": {"Err"}, "me": {"Self"}, "payload": {"Bytes"}, "sender": {"From"},
}

// enums has the Go values of each enum, in the schema's order.
var enums = map[string][]any{
	"Kind": {
		client.KindText, client.KindImage, client.KindVideo, client.KindAudio, client.KindDocument, client.KindLocation,
		client.KindContact, client.KindStatus, client.KindEncrypted, client.KindControl, client.KindCustom,
	},
	"Push":         {client.PushNone, client.PushNormal, client.PushUrgent},
	"Protection":   {client.Plain, client.Encrypted, client.Unverified, client.Downgraded, client.Unreadable},
	"ClientState":  {client.StateConnecting, client.StateOnline, client.StateWaiting, client.StateStopped},
	"Role":         {client.RoleOwner, client.RoleAdmin, client.RoleMember},
	"Permission":   {client.AllMembers, client.AdminsOnly},
	"Privacy":      {client.Everyone, client.Contacts, client.Nobody},
	"GroupChange":  {client.GroupCreated, client.MembersAdded, client.MembersRemoved, client.RolesChanged, client.GroupUpdated, client.GroupDeleted},
	"TrustChange":  {client.SafetyNumberChanged, client.UnapprovedDevice, client.Approved, client.HistoryReceived, client.CertificateReplaced},
	"ReaderSource": {client.ReadersListed, client.ReadersAnnounced, client.ReadersUnannounced},
	"VaultChange":  {client.VaultCreated, client.VaultKeyReplaced, client.VaultDeleted},
}

// variants has a value of the Go type of each variant.
var variants = map[string]any{
	"TextContent": textContent{}, "MediaContent": mediaContent{}, "LocationContent": locationContent{}, "ContactContent": contactContent{},
	"ReactionContent": reactionContent{}, "EditContent": editContent{}, "DeleteContent": deleteContent{}, "TimerContent": timerContent{},
	"CustomContent": customContent{}, "RawContent": rawContent{},

	"Message": &client.Message{}, "Post": &client.Post{}, "Receipt": &client.Receipt{}, "Settled": &client.Settled{}, "Delayed": &client.Delayed{},
	"GroupChanged": &client.GroupEvent{}, "Typing": &client.Typing{}, "Presence": &client.Presence{}, "Signal": &client.Signal{},
	"StateChanged": &client.StateChanged{}, "Drained": &client.Drained{}, "DevicesChanged": &client.DevicesChanged{}, "Refused": &client.Refused{},
	"Unsubscribed": &client.Unsubscribed{}, "TrustChanged": &client.TrustChanged{}, "Readability": &client.Readability{},
	"ReadersAdded": &client.ReadersAdded{}, "VaultChanged": &client.VaultChanged{},
}

// views convert the SDK's values to those that are encoded in their place.
var views = []any{
	failureOf,
	func(m *client.Message) message {
		c := readable(m.Protection, m.Kind, m.Payload)
		return message{m, c, textOf(c)}
	},
	func(p *client.Post) post {
		c := contentOf(p.Kind, p.Payload)
		return post{p, c, textOf(c)}
	},
	func(p client.StatusPost) statusPost { return statusPost{p, readable(p.Protection, p.Kind, p.Payload)} },
	func(d client.Draft) draft { return draft{d, contentOf(d.Kind, d.Payload)} },
	func(r *client.Rewrite) content { return contentOf(r.Kind, r.Payload) },
}

type (
	message struct {
		*client.Message
		Content content
		Text    *string
	}
	post struct {
		*client.Post
		Content content
		Text    *string
	}
	statusPost struct {
		client.StatusPost
		Content content
	}
	draft struct {
		client.Draft
		Content content
	}
)
