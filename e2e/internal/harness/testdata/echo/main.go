// Command echo reads and answers every message, and exits after "bye". It uses only
// the API of the released SDK, against which TestReleasedSDKInGroup builds it.
//
//	echo URL USER PASSWORD STORE protobuf|json
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/rookery-im/rookery/client"
)

func main() {
	ctx := context.Background()
	store, err := client.OpenFileStore(os.Args[4])
	check(err)
	cfg := client.Config{URL: os.Args[1], User: os.Args[2], Password: os.Args[3], Store: store}
	if os.Args[5] == "json" {
		cfg.Encoding = client.JSON
	}
	c, err := client.Open(ctx, cfg)
	check(err)
	for {
		e, err := c.Next(ctx)
		check(err)
		switch e := e.(type) {
		case *client.Drained:
			fmt.Println("drained")
		case *client.Refused:
			check(e.Err)
		case *client.Message:
			check(c.Read(ctx, e.Conversation, e.Order))
			_, err := c.Send(ctx, client.Draft{To: e.Conversation, Payload: append([]byte("re: "), e.Payload...)})
			check(err)
			if string(e.Payload) == "bye" {
				check(errors.Join(c.Ack(ctx), c.Close()))
				return
			}
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
