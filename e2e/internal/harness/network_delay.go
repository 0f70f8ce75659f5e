//go:build linux

package harness

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Impairment is the delay and loss that are applied to the packets of one host.
type Impairment struct {
	RoundTrip       time.Duration // added to the round-trip time of each of the host's links
	LossIn, LossOut int           // percentage of packets lost on the way to the host, and from the host
}

// MoveAway delays all packets to and from one host.
func (w *Network) MoveAway(host int, roundTrip time.Duration) {
	w.T.Helper()
	w.Divert(host)(Impairment{RoundTrip: roundTrip})
}

// Divert routes the packets to and from one host through this process, which can delay or drop them. It does not use
// netem, which some kernels lack. The returned function sets the Impairment for all later packets.
func (w *Network) Divert(host int) (impair func(Impairment)) {
	w.T.Helper()
	name, table := fmt.Sprintf("far%d", host), fmt.Sprint(100+host)
	var device *os.File
	if err := w.within(host, func() (err error) { device, err = openTUN(name); return err }); err != nil {
		w.T.Fatal(err)
	}
	w.ip("-n", w.Host(host), "link", "set", name, "netns", w.router())
	w.ip("-n", w.router(), "link", "set", name, "up")
	w.ip("netns", "exec", w.router(), "sh", "-c", "for f in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$f; done")
	w.ip("-n", w.router(), "route", "add", "default", "dev", name, "table", table)
	w.ip("-n", w.router(), "rule", "add", "from", w.Address(host), "lookup", table)
	w.ip("-n", w.router(), "rule", "add", "to", w.Address(host), "lookup", table)
	w.ip("-n", w.router(), "rule", "add", "iif", name, "lookup", "main") // the last rule counts first

	var running sync.WaitGroup
	var current atomic.Pointer[Impairment]
	current.Store(&Impairment{})
	running.Go(func() { returnPackets(device, netip.MustParseAddr(w.Address(host)), &current) })
	w.T.Cleanup(func() {
		device.Close()
		running.Wait()
	})
	return func(i Impairment) { current.Store(&i) }
}

func openTUN(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("create the device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// returnPackets writes each packet back after a delay, or drops it, until the device is closed.
func returnPackets(device *os.File, host netip.Addr, current *atomic.Pointer[Impairment]) {
	const sourceAt = 12 // offset of the source address in an IPv4 header
	random := rand.New(rand.NewPCG(1, 2))
	type packet struct {
		data []byte
		due  *time.Timer
	}
	queue := make(chan packet, 4096)
	go func() {
		defer close(queue)
		for {
			data := make([]byte, 1500)
			n, err := device.Read(data)
			if err != nil {
				return
			}
			i := current.Load()
			loss := i.LossIn
			if netip.AddrFrom4([4]byte(data[sourceAt:])) == host {
				loss = i.LossOut
			}
			if random.IntN(100) >= loss {
				queue <- packet{data[:n], time.NewTimer(i.RoundTrip / 2)}
			}
		}
	}()
	for p := range queue {
		<-p.due.C
		_, _ = device.Write(p.data) // a network may lose packets
	}
}
