package route

import "github.com/rookery-im/rookery/cluster/peer/mux"

var muxKinds = [...]mux.Kind{KindRequests: mux.Requests, KindDeliveries: mux.Deliveries, KindRelay: mux.Relay, KindHeartbeat: mux.Heartbeat, KindHeartbeatIdle: mux.HeartbeatIdle}

// UseMux makes m the transport to and from other nodes.
func (h *Hub) UseMux(m *mux.Mux) {
	h.router.cfg.Transport = muxTransport{m}
	for i, muxKind := range muxKinds {
		k := Kind(i)
		m.Handle(muxKind, func(from string, payload []byte) error {
			h.Receive(k, from, payload) // counts and logs its own errors
			return nil
		})
		if k < KindHeartbeat { // the reliable kinds
			m.HandleLost(muxKind, func(to string, payloads [][]byte) {
				h.With(func(x *Router) { x.Undelivered(k, to, payloads) })
			})
		}
	}
}

type muxTransport struct{ mux *mux.Mux }

func (t muxTransport) NewMessage(k Kind, size int) []byte   { return mux.NewMessage(muxKinds[k], size) }
func (t muxTransport) Send(to string, msg []byte) error     { return t.mux.Send(to, msg) }
func (t muxTransport) SendSoon(to string, msg []byte) error { return t.mux.SendSoon(to, msg) }
func (t muxTransport) SendUnreliable(to string, msg []byte) { t.mux.SendUnreliable(to, msg) }
