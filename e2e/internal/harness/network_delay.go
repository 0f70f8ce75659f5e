//go:build linux

package harness

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// MoveAway delays all packets to and from one host. The router passes them through this process,
// because not every kernel has netem.
func (w *Network) MoveAway(host int, roundTrip time.Duration) {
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
	running.Go(func() { returnPackets(device, roundTrip/2) })
	w.T.Cleanup(func() {
		device.Close()
		running.Wait()
	})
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

// returnPackets writes each packet back after a delay, until the device is closed.
func returnPackets(device *os.File, delay time.Duration) {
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
			queue <- packet{data[:n], time.NewTimer(delay)}
		}
	}()
	for p := range queue {
		<-p.due.C
		_, _ = device.Write(p.data) // a network may lose packets
	}
}
