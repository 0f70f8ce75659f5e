// Command conformance is the Go SDK's driver. web/test/conformance/driver.ts has its protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/client"
)

type command struct {
	Do                                             string
	URL, User, Store, Password, TokenFile, StallOn string
	To, Text, Path, Name, FailOn, DownFile, ID     string
	TimeoutMs                                      int
	Members                                        []string
	Encrypt, Encrypted, Issuer                     bool
	AllowPlaintext, Photo, Discard                 bool
}

type object = map[string]any

type driver struct {
	client   *client.Client
	stallOn  string
	printing sync.Mutex
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	in := json.NewDecoder(os.Stdin)
	var first command
	if err := in.Decode(&first); err != nil {
		return fmt.Errorf("read the first command: %w", err)
	}
	if first.Do == "run" {
		return new(driver).runBot(ctx, first)
	}
	c, err := open(ctx, first)
	d := &driver{client: c, stallOn: first.StallOn}
	if err := errors.Join(err, d.answer(object{}, err)); err != nil {
		return err
	}
	var receiver sync.WaitGroup
	receiver.Go(func() {
		if err := c.Receive(ctx, d.handle); err != nil && ctx.Err() == nil && !errors.Is(err, client.ErrClosed) {
			fmt.Fprintln(os.Stderr, errors.Join(err, d.print(object{"event": "stopped", "reason": reasonOf(err)})))
		}
	})
	err = d.serve(ctx, in)
	cancel()
	receiver.Wait()
	return errors.Join(err, c.Close())
}

func open(ctx context.Context, cmd command) (*client.Client, error) {
	cfg, err := configOf(cmd)
	if err != nil {
		return nil, err
	}
	return client.Open(ctx, cfg)
}

func configOf(cmd command) (client.Config, error) {
	cfg := client.Config{URL: cmd.URL, User: cmd.User, Password: cmd.Password, Encrypt: cmd.Encrypt, AllowPlaintext: cmd.AllowPlaintext, MaxBackoff: time.Second}
	if cmd.Store != "" {
		store, err := client.OpenFileStore(cmd.Store)
		if err != nil {
			return client.Config{}, err
		}
		cfg.Store = store
	}
	if cmd.TokenFile != "" {
		cfg.TokenSource = func(context.Context) (string, error) {
			token, err := os.ReadFile(cmd.TokenFile)
			return string(token), err
		}
	}
	if cmd.Issuer {
		cfg.IssuerToken, cfg.TokenSource = cfg.TokenSource, nil
	}
	return cfg, nil
}

func (d *driver) runBot(ctx context.Context, cmd command) error {
	cfg, err := configOf(cmd)
	if err := errors.Join(err, d.answer(object{}, err)); err != nil {
		return err
	}
	var options []client.RunOption
	if cmd.TimeoutMs != 0 {
		options = append(options, client.WithTimeout(time.Duration(cmd.TimeoutMs)*time.Millisecond))
	}
	var hasHung atomic.Bool
	return client.Run(ctx, cfg, func(ctx context.Context, m *client.Incoming) error {
		if m.Text() == "" {
			return nil
		}
		if _, err := os.Stat(cmd.DownFile); err == nil {
			return errors.New("the database is down")
		}
		if m.Text() == "profile" {
			if _, err := m.Client.Profile(ctx, m.From.User); err != nil {
				return err
			}
		}
		if err := d.show(ctx, m.Message); err != nil {
			return err
		}
		if m.Text() == "hang" && !hasHung.Swap(true) {
			<-ctx.Done()
			fmt.Fprintln(os.Stderr, "the handler is cancelled")
			select {}
		}
		if err := echo(ctx, m); err != nil || m.Text() != cmd.FailOn {
			return err
		}
		return errors.New("the handler fails on purpose")
	}, options...)
}

func echo(ctx context.Context, m *client.Incoming) (err error) {
	if m.Text() != "stream" && m.Text() != "empty" {
		_, err = m.Reply(ctx, "echo: "+m.Text())
		return err
	}
	_, err = m.ReplyStream(ctx, func(yield func(string, error) bool) {
		if m.Text() == "stream" {
			_ = yield("echo", nil) && yield(": ", nil) && yield("stream", nil)
		}
	})
	return err
}

func (d *driver) serve(ctx context.Context, in *json.Decoder) error {
	for {
		var cmd command
		if err := in.Decode(&cmd); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read a command: %w", err)
		}
		id, err := d.execute(ctx, cmd)
		if err := d.answer(object{"id": id}, err); err != nil {
			return err
		}
	}
}

func (d *driver) execute(ctx context.Context, cmd command) (id string, err error) {
	draft := client.Text(cmd.To, cmd.Text)
	if strings.HasPrefix(cmd.To, "g_") {
		draft = client.GroupText(cmd.To, cmd.Text)
	}
	switch cmd.Do {
	case "sendFile":
		file := client.Attachment{Path: cmd.Path, Kind: client.KindDocument}
		if cmd.Photo {
			file = client.Attachment{Path: cmd.Path}
		}
		if draft, err = d.client.Attach(ctx, draft.To, file); err != nil {
			return "", err
		}
		fallthrough
	case "send":
		sent, err := d.client.Send(ctx, draft)
		return sent.ID, err
	case "queue":
		return d.client.Queue(ctx, draft)
	case "createGroup":
		group, _, err := d.client.CreateGroup(ctx, client.GroupDraft{Name: cmd.Name, Members: cmd.Members, Encrypted: cmd.Encrypted})
		return group.ID, err
	case "remove":
		return "", d.client.RemoveMessage(ctx, draft.To, cmd.ID)
	case "logout":
		return "", d.client.Logout(ctx, client.LogoutOptions{Discard: cmd.Discard})
	case "close":
		return "", d.client.Close()
	default:
		return "", fmt.Errorf("unknown command %q", cmd.Do)
	}
}

func (d *driver) handle(ctx context.Context, event client.Event) error {
	switch e := event.(type) {
	case *client.Message:
		return d.show(ctx, e)
	case *client.Settled:
		line := object{"event": "settled", "id": e.ID}
		if e.Err != nil {
			line["error"] = codeOf(e.Err)
		}
		return d.print(line)
	default:
		return nil
	}
}

func (d *driver) show(ctx context.Context, m *client.Message) error {
	line := object{"event": "message", "id": m.ID, "from": m.From.User, "conversation": m.Conversation.String(), "encrypted": m.Protection == client.Encrypted}
	switch m.Kind {
	case client.KindText:
		line["text"] = string(m.Payload)
	case client.KindDocument:
		content, err := m.Content()
		if err != nil {
			return err
		}
		data, err := d.client.ReadMedia(ctx, content.GetMedia(), nil)
		if err != nil {
			return err
		}
		line["file"] = object{"name": content.GetMedia().GetName(), "data": data}
	}
	if err := d.print(line); err != nil {
		return err
	}
	if d.stallOn != "" && line["text"] == d.stallOn {
		<-ctx.Done()
		return ctx.Err()
	}
	return nil
}

func (d *driver) answer(ok object, err error) error {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return d.print(object{"error": codeOf(err), "reason": reasonOf(err)})
	}
	return d.print(object{"ok": ok})
}

func (d *driver) print(line object) error {
	d.printing.Lock()
	defer d.printing.Unlock()
	return json.NewEncoder(os.Stdout).Encode(line)
}

// codeOf returns the server's code, or the text of an error that has none.
func codeOf(err error) string {
	var code client.Code
	switch {
	case errors.Is(err, client.ErrOtherUser):
		return "other_user"
	case errors.Is(err, client.ErrStoreLocked):
		return "store_locked"
	case errors.Is(err, client.ErrMayHoldLocation):
		return "may_hold_location"
	case errors.As(err, &code):
		return string(code)
	}
	return err.Error()
}

func reasonOf(err error) string {
	if said, ok := errors.AsType[*client.Error](err); ok {
		return said.Reason
	}
	return ""
}
