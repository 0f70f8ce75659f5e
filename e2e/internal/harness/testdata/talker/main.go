// Command talker is an encrypting device that takes commands from its input, and ends with it.
// TestOlderSDKEncrypts builds it against an older SDK too, so it uses only that SDK's API.
//
//	talker URL USER PASSWORD STORE
//
// It prints "done" and any result after each command, and "got PROTECTION TEXT" for each message.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client"
)

func main() {
	ctx := context.Background()
	store, err := client.OpenFileStore(os.Args[4])
	check(err)
	c, err := client.Open(ctx, client.Config{
		URL: os.Args[1], User: os.Args[2], Password: os.Args[3], Store: store, Encrypt: true, MaxBackoff: time.Second,
	})
	check(err)
	receiving, stop := context.WithCancel(ctx)
	stopped := make(chan error)
	go func() {
		stopped <- c.Receive(receiving, func(_ context.Context, e client.Event) error {
			if m, ok := e.(*client.Message); ok {
				fmt.Printf("got %s %s\n", m.Protection, m.Payload)
			}
			return nil
		})
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		result, err := run(ctx, c, strings.Fields(lines.Text()))
		check(err)
		fmt.Println("done", result)
	}
	check(c.FlushKeys(ctx))
	stop()
	<-stopped
	check(c.Close())
}

func run(ctx context.Context, c *client.Client, words []string) (string, error) {
	switch words[0] {
	case "publish":
		_, err := c.EncryptionStatus(ctx)
		return "", err
	case "say", "try":
		draft := client.Text(words[1], words[2])
		if strings.HasPrefix(words[1], "g_") {
			draft = client.GroupText(words[1], words[2])
		}
		for _, next := range words[3:] { // all are in flight at once
			if _, err := c.Queue(ctx, draft); err != nil {
				return "", err
			}
			draft.Payload = []byte(next)
		}
		_, err := c.Send(ctx, draft)
		if words[0] == "try" {
			return fmt.Sprint(err), nil
		}
		return "", err
	case "retract": // says something in a group, and deletes it
		said, err := c.Send(ctx, client.GroupText(words[1], words[2]))
		if err != nil {
			return "", err
		}
		_, err = c.Send(ctx, client.Draft{To: client.InGroup(words[1]), Kind: client.KindControl, ReplyTo: said.ID, Payload: []byte(`{"delete":{}}`)})
		return "", err
	case "queue":
		return c.Queue(ctx, client.Text(words[1], words[2]))
	case "unsent":
		return fmt.Sprint(len(c.Unsent())), nil
	case "create":
		g, _, err := c.CreateGroup(ctx, client.GroupDraft{Name: "club", Members: words[1:]})
		return g.ID, err
	case "add":
		return "", c.AddMember(ctx, words[1], words[2])
	case "remove":
		return "", c.RemoveMember(ctx, words[1], words[2])
	case "block":
		return "", c.Block(ctx, words[1])
	case "unblock":
		return "", c.Unblock(ctx, words[1])
	}
	return "", fmt.Errorf("unknown command %q", words[0])
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
