package e2ee

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/google/uuid"
)

// Each benchmark includes encoding the records that an SDK then stores.
func BenchmarkMessage(b *testing.B) {
	for _, members := range []int{0, 2, 200} {
		w := newWorld(b)
		alice, bob := w.link("alice"), w.link("bob")
		name, to, from := "direct", Conversation{User: "bob"}, Conversation{User: "alice"}
		if members > 0 {
			users := []string{"alice", "bob"}
			for i := len(users); i < members; i++ {
				users = append(users, fmt.Sprint("user", i))
				w.link(users[i]).offline = true
			}
			name, to, from = fmt.Sprint("group of ", members), Conversation{Group: "g_1"}, Conversation{Group: "g_1"}
			w.setMembers("g_1", users...)
		}
		bob.send("alice", "hello")
		encrypt := func() Incoming {
			o := Outgoing{ID: uuid.NewString(), To: to, Kind: 1, Payload: make([]byte, 100)}
			sealed := alice.Encrypt(o)
			alice.flush()
			if sealed.Payloads != nil {
				sealed.Payload = sealed.Payloads[0].Payload
			}
			return Incoming{ID: o.ID, From: alice.env.self, Conversation: from, Kind: sealed.Kind, Payload: sealed.Payload}
		}
		// renew keeps the replacement of the sender key, once in 1,000 messages, out of the figures.
		renew := func(b *testing.B, i int) {
			if i%(senderKeyMessages-10) == 0 {
				b.StopTimer()
				w.now = w.now.Add(senderKeyLifetime)
				alice.queue(to, "renew")
				w.run()
				b.StartTimer()
			}
		}
		b.Run(name+"/decrypt", func(b *testing.B) {
			for i := range b.N {
				renew(b, i)
				b.StopTimer()
				in := encrypt()
				b.StartTimer()
				bob.Receive(in)
				if item := bob.Next(); item == nil || item.Protection != Encrypted {
					b.Fatalf("got %+v", item)
				}
				bob.Take()
				bob.flush()
			}
		})
		b.Run(name+"/encrypt", func(b *testing.B) {
			for i := range b.N {
				renew(b, i)
				if in := encrypt(); in.Kind != KindEncrypted {
					b.Fatalf("got %+v", in)
				}
			}
		})
	}
}

// A backlog arrives at once, so all of a new contact's messages precede the directory's answer about that contact.
func BenchmarkBacklog(b *testing.B) {
	for _, messages := range []int{100, 1000} {
		for _, contact := range []string{"known", "new"} {
			b.Run(fmt.Sprint(messages, "/", contact), func(b *testing.B) {
				for range b.N {
					b.StopTimer()
					bob := withBacklog(b, messages, contact == "known")
					runtime.GC()
					b.StartTimer()

					bob.receiveAtOnce()
					bob.w.run()
					if len(bob.items) != messages || bob.items[messages-1].Protection != Encrypted {
						b.Fatalf("got %d items", len(bob.items))
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*messages), "µs/message")
			})
		}
	}
}
