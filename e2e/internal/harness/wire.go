//go:build linux

package harness

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/e2e/history"
)

// Frame is one JSON frame from the server, as described in docs/protocol.md.
type Frame struct {
	Ref        uint32           `json:"ref"`
	Welcome    *WelcomeFrame    `json:"welcome"`
	Sent       *SentFrame       `json:"sent"`
	Deliver    *DeliverFrame    `json:"deliver"`
	Receipt    *ReceiptFrame    `json:"receipt"`
	GroupEvent *GroupEventFrame `json:"groupEvent"`
	Presence   *struct {
		User     string `json:"user"`
		Online   bool   `json:"online"`
		LastSeen string `json:"lastSeen"`
	} `json:"presence"`
	Typing *struct {
		From         DeviceID     `json:"from"`
		Conversation Conversation `json:"conversation"`
		On           bool         `json:"on"`
	} `json:"typing"`
	Signal *struct {
		From  DeviceID `json:"from"`
		Bytes []byte   `json:"bytes"`
	} `json:"signal"`
	DeviceEvent *struct {
		Seq uint64 `json:"seq,string"`
	} `json:"deviceEvent"`
	Drained *struct {
		Seq uint64 `json:"seq,string"`
	} `json:"drained"`
	Pong   *struct{}   `json:"pong"`
	Error  *ErrorFrame `json:"error"`
	GoAway *struct {
		Reason           string `json:"reason"`
		ReconnectAfterMs uint32 `json:"reconnectAfterMs"`
	} `json:"goAway"`

	Text string `json:"-"` // the raw JSON of the frame
}

// Conversation names a user or a group.
type Conversation struct {
	User  string `json:"user"`
	Group string `json:"group"`
}

// Peer returns the id of the conversation's user or group.
func (c Conversation) Peer() string { return cmp.Or(c.User, c.Group) }

// DeviceID names one device of a user.
type DeviceID struct {
	User   string `json:"user"`
	Device uint32 `json:"device"`
}

// WelcomeFrame answers a hello.
type WelcomeFrame struct {
	Cannot    []string                   `json:"cannot"`
	User      string                     `json:"user"`
	Device    uint32                     `json:"device"`
	Session   string                     `json:"session"`
	Heartbeat string                     `json:"heartbeat"`
	Limits    map[string]json.RawMessage `json:"limits"`
	Time      uint64                     `json:"time,string"`
}

// SentFrame confirms a send.
type SentFrame struct {
	ID           string       `json:"id"`
	Conversation Conversation `json:"conversation"`
	Order        uint64       `json:"order,string"`
	Time         uint64       `json:"time,string"`
	Duplicate    bool         `json:"duplicate"`
}

// DeliverFrame carries a message.
type DeliverFrame struct {
	Seq          uint64       `json:"seq,string"`
	ID           string       `json:"id"`
	From         DeviceID     `json:"from"`
	Conversation Conversation `json:"conversation"`
	Order        uint64       `json:"order,string"`
	Time         uint64       `json:"time,string"`
	Kind         string       `json:"kind"`
	ReplyTo      string       `json:"replyTo"`
	Payload      []byte       `json:"payload"`
}

// ReceiptFrame reports up to which message a user has received and read a conversation.
type ReceiptFrame struct {
	Seq           uint64          `json:"seq,string"`
	Conversation  Conversation    `json:"conversation"`
	By            string          `json:"by"`
	DeliveredUpTo uint64          `json:"deliveredUpTo,string"`
	ReadUpTo      uint64          `json:"readUpTo,string"`
	Undelivered   []history.Range `json:"undelivered"`
}

// GroupEventFrame reports a change of a group.
type GroupEventFrame struct {
	Seq     uint64 `json:"seq,string"`
	Group   string `json:"group"`
	Order   uint64 `json:"order,string"`
	Time    uint64 `json:"time,string"`
	Created *struct {
		Members []struct {
			User string `json:"user"`
		} `json:"members"`
	} `json:"created"`
	Added   *UserList `json:"added"`
	Removed *UserList `json:"removed"`
}

// UserList names the users in a group event.
type UserList struct {
	Users []string `json:"users"`
}

// ErrorFrame refuses a request.
type ErrorFrame struct {
	ID           string     `json:"id"`
	Code         string     `json:"code"`
	Reason       string     `json:"reason"`
	Message      string     `json:"message"`
	Retryable    bool       `json:"retryable"`
	RetryAfterMs int        `json:"retryAfterMs"`
	Missing      []DeviceID `json:"missing"`
	Extra        []DeviceID `json:"extra"`
}

// ParseFrames splits one WebSocket message.
func ParseFrames(message string) ([]Frame, error) {
	var frames []Frame
	for line := range strings.Lines(message) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		f := Frame{Text: line}
		if err := json.Unmarshal([]byte(line), &f); err != nil {
			return nil, fmt.Errorf("frame %q: %w", line, err)
		}
		frames = append(frames, f)
	}
	return frames, nil
}

// Seq returns the frame's position in the mailbox, or 0 if it has none.
func (f *Frame) Seq() uint64 {
	switch {
	case f.Deliver != nil:
		return f.Deliver.Seq
	case f.Receipt != nil:
		return f.Receipt.Seq
	case f.GroupEvent != nil:
		return f.GroupEvent.Seq
	case f.DeviceEvent != nil:
		return f.DeviceEvent.Seq
	}
	return 0
}

// What a client sends. The texts stand here once, so that they can be
// compared with docs/protocol.md.

// ConversationText returns the JSON that names a user or a group.
func ConversationText(peer string) string {
	if history.IsGroup(peer) {
		return fmt.Sprintf(`{"group":%q}`, peer)
	}
	return fmt.Sprintf(`{"user":%q}`, peer)
}

// HelloText returns a hello frame.
func HelloText(token string, acked uint64) string {
	return fmt.Sprintf(`{"ref":1,"hello":{"token":%q,"client":"e2e/1","acked":"%d"}}`, token, acked)
}

// SendText returns a frame that sends a text.
func SendText(ref int, id, to, text string) string {
	return fmt.Sprintf(`{"ref":%d,"send":{"id":%q,"to":%s,"kind":"TEXT","payload":%q}}`, ref, id, ConversationText(to), base64.StdEncoding.EncodeToString([]byte(text)))
}

// AckText returns an ack frame.
func AckText(ref int, seq uint64) string {
	return fmt.Sprintf(`{"ref":%d,"ack":{"seq":"%d"}}`, ref, seq)
}

// ReadText returns a frame that marks a conversation as read.
func ReadText(ref int, peer string, order uint64) string {
	return fmt.Sprintf(`{"ref":%d,"read":{"conversation":%s,"order":"%d"}}`, ref, ConversationText(peer), order)
}
