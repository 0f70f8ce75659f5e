package client

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const draftBytes = 32 << 10

// Stream shows a message while it is being written. text is its whole text so far, up to 32 KiB, and id is the UUID
// that its Draft will have. Call it as often as the text grows: the client sends the latest text, at
// most ten times a second, and none once the message is queued. To give up, call Typing with false.
//
// In an encrypted conversation, and on a server without drafts, others see only that the user is typing.
// Stream returns ErrOffline without a connection.
func (c *Client) Stream(ctx context.Context, conv Conversation, id, text string) error {
	return c.stream(ctx, conv, id, text, 0)
}

func (c *Client) stream(ctx context.Context, conv Conversation, id, text string, knownDevice uint32) error {
	if err := conv.check("typing.conversation"); err != nil {
		return wrap("stream", err)
	}
	parsed, err := uuid.Parse(id)
	text = strings.ToValidUTF8(text, "") // it may end within a character
	switch status := c.Status(); {
	case err != nil || parsed == uuid.Nil:
		return fmt.Errorf("client: stream: %w: typing.id: %q is not a UUID", ErrInvalidArgument, id)
	case status.State == StateStopped:
		return wrap("stream", status.Err)
	case status.State != StateOnline:
		return wrap("stream", ErrOffline)
	case len(text) > draftBytes:
		return fmt.Errorf("client: stream: %w: typing.draft: may have at most %d bytes", ErrPayloadTooLarge, draftBytes)
	}
	if c.cipher != nil {
		sealed, err := c.seal(ctx, func(m *e2ee.Machine) e2ee.Sealed { return m.LookupDraft(e2ee.Conversation(conv), id) })
		if err != nil {
			return wrap("stream", err)
		}
		if sealed.Encrypted {
			text = ""
		}
	}
	if c.checkPlaintext(ctx, conv) != nil {
		text = ""
	}
	return c.submit(ctx, "stream", core.Typing{Conversation: conv.proto(), On: true, ID: parsed.String(), Draft: text, KnownDevice: knownDevice})
}
