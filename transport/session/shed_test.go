package session

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/overload"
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

// BenchmarkRefuse measures a send that is refused for overload, and one that waits behind it.
func BenchmarkRefuse(b *testing.B) {
	for _, enc := range []frames.Encoding{frames.Protobuf, frames.JSON} {
		for i, reason := range []string{"overloaded", "out_of_order"} {
			b.Run(enc.String()+"/"+reason, func(b *testing.B) {
				g, _ := benchGateway(b, enc)
				var l overload.Limiter
				g.UseLimiter(&l)
				later := time.Now().Add(time.Hour) // no tokens come before then
				l.Adjust(later, overload.Signal{Delay: time.Second, Limit: overload.Direct})
				for i := range byte(100) {
					l.Admit(later, overload.Send{From: uuidOf(i), To: "bob"})
				}
				g.Message(benchConn, enc, message(b, enc, sendFrame(0)))
				data := message(b, enc, sendFrame(byte(i)))
				b.ReportAllocs()
				for b.Loop() {
					g.Message(benchConn, enc, data)
					g.output.flush()
				}
			})
		}
	}
}
