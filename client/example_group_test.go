package client_test

import (
	"fmt"
	"log"

	"github.com/rookery-im/rookery/client"
)

// A group's messages and changes reach its members in one order.
func ExampleClient_CreateGroup() {
	ctx, url := exampleServer()
	defer exampleEnds(ctx)
	alice, bob := login(ctx, url, "alice"), login(ctx, url, "bob")
	defer alice.Close()
	defer bob.Close()

	g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Name: "Book club", Members: []string{"bob"}})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := alice.Send(ctx, client.GroupText(g.ID, "chapter one")); err != nil {
		log.Fatal(err)
	}
	if err := alice.RemoveMember(ctx, g.ID, "bob"); err != nil {
		log.Fatal(err)
	}

	for member := true; member; {
		e, err := bob.Next(ctx)
		if err != nil {
			log.Fatal(err)
		}
		switch e := e.(type) {
		case *client.Message:
			fmt.Printf("%d %s: %s\n", e.Order, e.From.User, e.Payload)
		case *client.GroupEvent:
			fmt.Printf("%d %s by %s\n", e.Order, e.Change, e.By)
			member = e.Change != client.MembersRemoved || e.Members[0].User != "bob"
		}
	}
	// Output:
	// 1 created by alice
	// 2 alice: chapter one
	// 3 removed by alice
}
