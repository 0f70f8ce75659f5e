// Recover recovers a vault with the Go SDK, sends a text, replaces the recovery key and logs out. It
// prints the new key and the history that it got. Usage: recover URL USER PASSWORD KEY PEER.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/rookery-im/rookery/client"
)

func main() {
	ctx := context.Background()
	c := must(client.Open(ctx, client.Config{URL: os.Args[1], User: os.Args[2], Password: os.Args[3], Store: client.NewMemoryStore(), Encrypt: true}))
	defer c.Close()
	recovered := must(c.Recover(ctx, os.Args[4]))
	must(c.Send(ctx, client.Text(os.Args[5], "from Go")))
	key := must(c.CreateRecoveryKey(ctx, client.RecoveryOptions{}))
	must(0, c.FlushVault(ctx))
	must(0, c.Unlink(ctx, c.Status().Self.Device))
	fmt.Printf("%s\n%s", key, recovered.History)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
