package media

import (
	"bytes"
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/peer"
)

// The link to the far gateway. It has no loss and no slow start.
const (
	farRoundTrip      = 100 * time.Millisecond
	farBytesPerSecond = 200e6 / 8
)

// BenchmarkFarDownload compares 16 MiB through a new tunnel with a new TCP connection on the same link.
func BenchmarkFarDownload(b *testing.B) {
	n, data := newNetwork(b), randomBytes(16<<20)
	gateway, gatewayAddress := n.startLinks("gateway")
	source, sourceAddress := n.startLinks("c")
	gateway.SetPeers(map[string]string{"c": sourceAddress}, "c")
	source.SetPeers(map[string]string{"gateway": gatewayAddress}, "gateway")
	n.dial = func(ctx context.Context, from, to string, window int32) (net.Conn, error) {
		if from == "gateway" {
			return gateway.Tunnel(ctx, to, window)
		}
		return n.pipe(from, to), nil
	}
	file := n.upload("c", data)

	var plain time.Duration
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		n.download("gateway", file)

		b.StopTimer()
		n.nodes["gateway"].replicas.peers.wide.CloseIdleConnections()
		plain += plainDownload(b, data)
		b.StartTimer()
	}
	b.ReportMetric(100*plain.Seconds()/b.Elapsed().Seconds(), "%-of-TCP")
}

func (n *network) startLinks(node string) (links *peer.Links, address string) {
	var noMessages struct{ peer.Handler }
	links, err := peer.New(peer.Config{Cluster: "cluster", Node: node, Incarnation: 1, Handler: noMessages, Tunneled: n.nodes[node].Tunneled, Dial: dialFar})
	if err != nil {
		n.Fatal(err)
	}
	listener := listen(n)
	go func() { _ = links.Serve(listener) }()
	n.Cleanup(links.Close)
	return links, listener.Addr().String()
}

func listen(t testing.TB) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

// plainDownload times a connection, a request of one byte, and its response.
func plainDownload(b *testing.B, data []byte) time.Duration {
	listener := listen(b)
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_, _ = conn.Read(make([]byte, 1))
			_, _ = conn.Write(data)
		}
	}()

	began := time.Now()
	conn, err := dialFar(b.Context(), listener.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Write([]byte{0}) // or else the read fails
	if _, err := io.CopyN(io.Discard, conn, int64(len(data))); err != nil {
		b.Fatal(err)
	}
	return time.Since(began)
}

func dialFar(ctx context.Context, address string) (net.Conn, error) {
	select {
	case <-time.After(farRoundTrip): // TCP's handshake
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	go copySlowly(conn, far)
	go copySlowly(far, conn)
	return near, nil
}

// copySlowly is one direction of the link.
func copySlowly(to, from net.Conn) {
	type packet struct {
		data    []byte
		arrived <-chan time.Time
	}
	packets := make(chan packet, 4096)
	defer close(packets)
	go func() {
		defer to.Close()
		for p := range packets {
			<-p.arrived
			_, _ = to.Write(p.data) // the other direction notices the end
		}
	}()

	var busyUntil time.Time
	for buf := make([]byte, 64<<10); ; {
		size, err := from.Read(buf)
		if err != nil {
			return
		}
		if now := time.Now(); now.After(busyUntil) {
			busyUntil = now
		}
		busyUntil = busyUntil.Add(time.Duration(size) * time.Second / farBytesPerSecond)
		packets <- packet{bytes.Clone(buf[:size]), time.After(time.Until(busyUntil) + farRoundTrip/2)}
	}
}
