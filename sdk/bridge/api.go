package bridge

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rookery-im/rookery/client"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

// api has a method for each call that applications make. Those below replace the SDK's, whose
// parameters or results have no form in JSON.
type api struct {
	*client.Client
	call *call
}

var errFileTooLarge = fmt.Errorf("%w: pass a file of more than %d MiB by its path", client.ErrPayloadTooLarge, fileBytes>>20)

func (a api) Send(ctx context.Context, d draft) (client.Sent, error) {
	return a.sendWith(ctx, d, a.StartSend)
}

func (a api) sendWith(ctx context.Context, d draft, start func(context.Context, client.Draft) (*client.Sending, error)) (sent client.Sent, err error) {
	var sending *client.Sending
	if d.Kind, d.Payload, err = payloadOf(d.Content, d.ReplyTo); err == nil {
		sending, err = start(context.WithoutCancel(ctx), d.Draft)
	}
	if a.call.tookEffect(); err == nil {
		d.ID = sending.ID
		if sent, err = sending.Wait(ctx); errors.Is(err, client.ErrStillQueued) {
			return sent, queuedError{err, d.ID}
		}
	}
	a.call.settled = &client.Settled{ID: d.ID, To: d.To, Sent: sent, Err: err}
	return sent, err
}

func (a api) Queue(ctx context.Context, d draft) (id string, err error) {
	if d.Kind, d.Payload, err = payloadOf(d.Content, d.ReplyTo); err == nil {
		id, err = a.Client.Queue(context.WithoutCancel(ctx), d.Draft)
	}
	if err != nil {
		a.call.settled = &client.Settled{ID: d.ID, To: d.To, Err: err}
	}
	return id, err
}

// Stream may have to ask the server for keys. That wait is limited, because later sends wait behind it.
func (a api) Stream(ctx context.Context, conv client.Conversation, id, text string) error {
	limited, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	err := a.Client.Stream(limited, conv, id, text)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return client.ErrOffline
	}
	return err
}

func (a api) Forward(ctx context.Context, c content) (content, error) {
	kind, payload, err := payloadOf(c, "")
	if err == nil {
		_, err = a.Client.Forward(ctx, client.Conversation{}, kind, payload)
	}
	return c, err
}

func (a api) PostStatus(ctx context.Context, c content, only, except []string) (string, error) {
	kind, payload, err := payloadOf(c, "")
	if err != nil {
		return "", err
	}
	return a.Client.PostStatus(ctx, client.StatusDraft{Kind: kind, Payload: payload, Only: only, Except: except})
}

func (a api) Report(ctx context.Context, user, reason string, conv client.Conversation, messages []draft) (string, error) {
	r := client.Report{User: user, Reason: reason, Conversation: conv}
	for _, m := range messages {
		kind, payload, err := payloadOf(m.Content, m.ID)
		if err != nil {
			return "", err
		}
		r.Messages = append(r.Messages, &client.Message{ID: m.ID, Kind: kind, Payload: payload})
	}
	return a.Client.Report(ctx, r)
}

func (a api) Logout(ctx context.Context, discard bool) error {
	return a.Client.Logout(ctx, client.LogoutOptions{Discard: discard})
}

type createdGroup struct {
	Group    client.Group
	NotAdded []client.NotAdded
}

func (a api) CreateGroup(ctx context.Context, d client.GroupDraft) (g createdGroup, err error) {
	g.Group, g.NotAdded, err = a.Client.CreateGroup(ctx, d)
	return g, err
}

func (a api) ExportAccount(ctx context.Context, path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	if err := errors.Join(a.Export(ctx, file), file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

type attachment struct {
	client.Attachment
	Data []byte
}

func (a api) Upload(ctx context.Context, file attachment) (c mediaContent, err error) {
	switch {
	case (file.Path == "") == (file.Data == nil):
		return c, invalid("upload: give either path or data")
	case len(file.Data) > fileBytes:
		return c, errFileTooLarge
	case file.Data != nil:
		file.Attachment.Data, file.Size = bytes.NewReader(file.Data), int64(len(file.Data))
	}
	file.Progress = a.call.progress
	c.Media, c.Kind, err = a.Client.Upload(ctx, file.Attachment)
	return c, err
}

func (a api) SaveMedia(ctx context.Context, m *contentpb.Media, directory string) (string, error) {
	return a.Client.SaveMedia(ctx, m, directory, a.call.progress)
}

func (a api) SaveMediaAs(ctx context.Context, m *contentpb.Media, path string) error {
	return a.Client.SaveMediaAs(ctx, m, path, a.call.progress)
}

func (a api) ReadMedia(ctx context.Context, m *contentpb.Media) ([]byte, error) {
	if m.GetSize() > fileBytes {
		return nil, errFileTooLarge
	}
	return a.Client.ReadMedia(ctx, m, a.call.progress)
}

func (a api) DownloadMedia(ctx context.Context, id string, limit int64) ([]byte, error) {
	return a.Client.DownloadMedia(ctx, id, min(cmp.Or(limit, fileBytes), fileBytes), a.call.progress)
}

type mediaLink struct {
	URL       string
	ExpiresAt time.Time
}

func (a api) MediaLink(ctx context.Context, id string) (l mediaLink, err error) {
	l.URL, l.ExpiresAt, err = a.Client.MediaLink(ctx, id)
	return l, err
}
