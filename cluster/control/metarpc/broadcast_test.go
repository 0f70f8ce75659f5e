package metarpc

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A node that has missed changes asks once. It gets the whole view only if it is far behind, and
// does not take its own for current meanwhile.
func TestMissedChanges(t *testing.T) {
	for _, missed := range []int{0, 1, recentViews} {
		g := leader(t)
		view, confirmed := g.machine.View(), false
		var asked []*controlpb.Request
		client := New(Config{Self: node(1), Send: func(_ string, m *controlpb.Message) error { asked = append(asked, m.GetAsk()); return nil }})
		receiver := NewBroadcaster(BroadcasterConfig{
			Client: client, View: func() *control.View { return view }, Apply: func(v *control.View) { view = v },
			Confirm: func() { confirmed = true }, Admitted: func() bool { return true },
		})
		sender := NewBroadcaster(BroadcasterConfig{Confirm: func() {}, SendAll: func(_ []string, m *controlpb.Message) { receiver.Handle("leader", m) }})
		for i := range missed + 2 {
			was := g.machine.View()
			sender.Remember(was)
			g.machine.RotateKey(func(error) {})
			if g.confirm(); i >= missed {
				sender.Broadcast(was, g.machine.View())
			}
		}
		if len(asked) != min(missed, 1) || confirmed != (missed == 0) {
			t.Fatalf("%d missed: %d requests, confirmed: %t", missed, len(asked), confirmed)
		}
		for _, ask := range asked {
			sender.ServeView(g.machine.View(), node(1), ask.GetKnownView(), func(a *controlpb.Response) {
				if whole := a.GetView() != nil; whole != (missed == recentViews) {
					t.Errorf("%d missed: the whole view is sent: %t", missed, whole)
				}
				a.Number = ask.GetNumber()
				client.HandleResponse("leader", a)
			})
		}
		if !proto.Equal(view.Proto(), g.machine.View().Proto()) {
			t.Errorf("%d missed: the node has version %d", missed, view.Version)
		}
	}
}
