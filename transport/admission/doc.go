// Package admission decides which new connections and requests a node serves,
// and in which order. It bounds what a client can cost before it has
// authenticated. A connection passes the stages of a [Gate] in this order:
//
//	stage           file                 protects against
//	accept queue    acceptqueue_linux.go silent sockets, and floods from one subnet
//	accept rate     acceptrate.go        new connections that slow established sessions
//	pending HTTP    pending.go, body.go  slow headers and bodies, idle keep-alive connections
//	tarpit          tarpit.go            an address whose requests keep being refused
//	client limits   clients.go           an address with many unauthenticated or failed connections
//	capacity        capacity.go          more WebSockets than the CPU can answer the heartbeats of
//	slots           gate.go              more connections than Config.MaxConns
//
// [Gate.Listen] applies the first two, [Gate.Guard] the next two, and
// [Gate.Admit] the last three. A client address is one IPv4 address or one IPv6
// /64. Behind a proxy it comes from the PROXY protocol header or from X-Forwarded-For.
//
// The accept rate does not count connections that prove useful, while the node has capacity to
// spare (refund.go). [Gate.ShutOut] tells clients that cannot get in from a flood (outcomes.go).
//
// Many honest clients may share an address with a faulty one. So when an address is
// over a limit, a request with a valid token is counted for its device instead.
//
// The package starts no goroutine. Unless a method says otherwise, any goroutine
// may call it.
package admission
