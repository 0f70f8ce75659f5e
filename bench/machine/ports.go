package machine

import "io/fs"

// Ports describes the local ports of outgoing connections.
type Ports struct {
	Count       int // ports available from one source address to one server address; 0 if unknown
	reuse       int // tcp_tw_reuse
	timeWaitMax int
}

// ReadPorts reads the port settings of this network namespace from Linux's /proc. root is the root of the file system.
func ReadPorts(root fs.FS) (p Ports) {
	const settings = "proc/sys/net/ipv4/"
	f := files{root}
	if bounds := f.words(settings + "ip_local_port_range"); len(bounds) == 2 {
		p.Count = int(leadingNumber(bounds[1:])-leadingNumber(bounds)) + 1
	}
	p.reuse, p.timeWaitMax = int(f.first(settings+"tcp_tw_reuse")), int(f.first(settings+"tcp_max_tw_buckets"))
	return p
}

// Lingering returns how many ports remain in use after the given number of connections were closed.
func (p Ports) Lingering(closed int, loopback bool) int {
	const always, onLoopback = 1, 2
	if p.reuse == always || p.reuse == onLoopback && loopback {
		return 0
	}
	return min(closed, p.timeWaitMax)
}
