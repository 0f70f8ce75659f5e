package chat

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// transfersMost is how many uploads and downloads may run at once.
const transfersMost = 4

// transfer is an upload or a download. It runs in a goroutine of its own, which reports
// to the loop. The loop owns the fields.
type transfer struct {
	screen.Transfer
	to, typed string // an upload's conversation and command
	cancel    context.CancelFunc
	cancelled bool
	printed   time.Time // when the line mode last printed its bar
}

// transferReport is a transfer's progress or, if ended is set, its outcome.
type transferReport struct {
	transfer *transfer
	percent  int
	ended    bool
	draft    client.Draft // of an upload
	path     string       // of a download
	err      error
}

// upload starts /send or /doc.
func (d *controller) upload(c talk.Command) error {
	if d.model.Open == "" {
		return fmt.Errorf("/%s needs an open conversation: type /to bob first", c.Name)
	}
	path, caption, err := fileToSend(c.Text)
	if err != nil {
		return err
	}
	to, a := conversation(d.model.Open), client.Attachment{Path: path, Caption: strings.ToValidUTF8(caption, "\uFFFD")}
	if c.Name == "doc" {
		a.Kind = client.KindDocument
	}
	t := &transfer{Transfer: screen.Transfer{What: "sending " + list(filepath.Base(path))}, to: d.model.Open, typed: "/" + c.Name + " " + c.Text}
	return d.startTransfer(t, func(ctx context.Context, p client.Progress) (r transferReport) {
		a.Progress = p
		r.draft, r.err = d.sdk.Attach(ctx, to, a)
		return r
	})
}

// download starts /save. The SDK makes the sender's file name safe, and never overwrites.
func (d *controller) download(l *talk.Line, where string) error {
	content, err := client.ParseContent(client.KindDocument, []byte(l.Body.File))
	if err != nil {
		return fmt.Errorf("the history's record of file #%d is damaged", l.Number)
	}
	path, isFolder, err := placeToSave(where)
	if err != nil {
		return err
	}
	m := content.GetMedia()
	t := &transfer{Transfer: screen.Transfer{What: "saving " + list(m.GetName())}}
	return d.startTransfer(t, func(ctx context.Context, p client.Progress) (r transferReport) {
		if isFolder {
			r.path, r.err = d.sdk.SaveMedia(ctx, m, path, p)
		} else {
			r.path, r.err = path, d.sdk.SaveMediaAs(ctx, m, path, p)
		}
		return r
	})
}

func (d *controller) startTransfer(t *transfer, run func(context.Context, client.Progress) transferReport) error {
	if len(d.transfers) >= transfersMost {
		return fmt.Errorf("%d transfers are running, which is the limit; wait, or /cancel them", transfersMost)
	}
	ctx, cancel := context.WithCancel(d.ctx)
	t.cancel = cancel
	d.transfers = append(d.transfers, t)
	d.spawn(func() {
		defer cancel()
		last := 0
		d.deliver(ctx, update{transfer: &transferReport{transfer: t}})
		r := run(ctx, func(done, total int64) {
			if percent := int(done * 100 / max(total, 1)); percent != last {
				last = percent
				d.deliver(ctx, update{transfer: &transferReport{transfer: t, percent: percent}})
			}
		})
		r.transfer, r.ended = t, true
		d.deliver(d.ctx, update{transfer: &r})
	})
	return nil
}

// takeTransfer applies a report. If the transfer failed, it leaves the reason in r.err for
// the mode to show.
func (d *controller) takeTransfer(r *transferReport) (shown []talk.Effect) {
	t := r.transfer
	if !r.ended {
		t.Percent = r.percent
		return nil
	}
	d.transfers = slices.DeleteFunc(d.transfers, func(o *transfer) bool { return o == t })
	switch {
	case r.err == nil && t.to == "":
		d.tell("saved " + string(list(r.path)))
	case t.cancelled:
		r.err = nil
		d.tell("cancelled " + string(t.What))
	case r.err == nil:
		shown, r.err = d.compose(r.draft, t.typed, time.Now())
	}
	if r.err != nil {
		r.err = fmt.Errorf("%s failed: %s", t.What, explainTransfer(r.err, t.to != ""))
	}
	return shown
}

func (d *controller) cancelTransfers() error {
	if len(d.transfers) == 0 {
		return errors.New("no file is being sent or saved")
	}
	for _, t := range d.transfers {
		t.cancelled = true
		t.cancel()
	}
	return nil
}

func (d *controller) uploadingTo(peer string) bool {
	return peer != "" && slices.ContainsFunc(d.transfers, func(t *transfer) bool { return t.to == peer })
}

// explainTransfer is explain for files, where some errors have another meaning.
func explainTransfer(err error, upload bool) string {
	var server *client.Error
	switch {
	case errors.Is(err, client.ErrNotFound) && upload:
		return "this server does not accept files"
	case errors.Is(err, client.ErrNotFound):
		return "the file has expired, or was deleted"
	case errors.Is(err, fs.ErrExist):
		return "that file exists; give another name, or a folder"
	case errors.Is(err, client.ErrBadImage):
		return strings.TrimPrefix(err.Error(), "client: upload: ") + "; /doc sends it unchanged, with any location that it records"
	case errors.Is(err, client.ErrMayHoldLocation):
		return client.ErrMayHoldLocation.Error() + "; /doc sends it anyway"
	case errors.As(err, &server) && server.Message != "" && !errors.Is(err, client.ErrUnauthenticated):
		// The server's text names the limit or the quota.
		return string(list(strings.TrimPrefix(strings.TrimPrefix(server.Message, "Upload-Length: "), "Content-Length: ")))
	}
	return strings.TrimPrefix(strings.TrimPrefix(explain(err), "client: upload: "), "client: download: ")
}
