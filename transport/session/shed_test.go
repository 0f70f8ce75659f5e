package session

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/overload"
)

// A send that is refused for overload is retryable and is not overtaken. Acks still pass.
func TestOverloadRefusesSendsInOrder(t *testing.T) {
	s := newScene(t, nil)
	var l overload.Limiter
	s.g.UseLimiter(&l)
	s.attach()
	s.reply(push(t, 0, 1))
	s.expect(`< {"deliver":{"seq":"1",…`)
	l.Adjust(s.now, overload.Signal{Delay: time.Second, Limit: overload.Direct})
	for i := range byte(100) {
		l.Admit(s.now, overload.Send{From: uuidOf(i), To: "bob"})
	}
	s.write(sendLine(1), `{"ack":{"seq":"1"}}`)
	s.expect("alice: ack…", `< {"ref":1,"error":{"id":"`+uuidOf(1)+
		`","code":"unavailable","reason":"overloaded","message":"the server is overloaded; send this again later","retryable":true,"retryAfterMs":…`)
	s.now = s.now.Add(time.Second)
	s.write(sendLine(2))
	s.expect(`< {"ref":2,"error":{"id":"` + uuidOf(2) + `","code":"failed_precondition","reason":"out_of_order",…`)
	s.write(sendLine(1), sendLine(2))
	s.expect("bob: send 1 after 0 id 1 others []", "bob: send 2 after 1 id 2 others []")
}
