package scenario

import (
	"errors"
	"fmt"
	"net/netip"
	"os"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/machine"
)

// checkRoom returns an error if the run needs more workers, node connections or local ports than are available. The
// held parameter counts this generator's concurrent connections. The closed parameter counts the connections that the
// generator closes per minute, because the kernel reserves a closed connection's port for that long.
func (e *Env) checkRoom(held, closed int) error {
	_, err := e.workers(held)
	return errors.Join(err, e.checkNodes(held*e.parts()), e.checkPorts(machine.ReadPorts(os.DirFS("/")), held, closed))
}

// checkOneWorker is for scenarios that run all users in one worker process. It returns an error if the users do not
// fit. The smaller parameter is the error's advice on how to reduce the run.
func (e *Env) checkOneWorker(users int, smaller string) error {
	var errs []error
	if e.Workers > 1 {
		errs = append(errs, errors.New("this scenario has only one worker: omit --workers"))
	}
	if needed := descriptorsFor(users + probes); e.Descriptors > 0 && e.Descriptors < needed {
		errs = append(errs, fmt.Errorf("%d users need a limit of %d open files, and the limit is %d: raise ulimit -n, %s", users, needed, e.Descriptors, smaller))
	}
	return errors.Join(errs...)
}

func (e *Env) checkNodes(held int) error {
	room := 0
	for _, n := range e.Node.All() {
		if n.About.Connections == 0 || e.Node.Uncovered != "" { // the limit is unknown
			return nil
		}
		room += n.About.Connections
	}
	if held > room {
		return fmt.Errorf("the run needs %d connections, and the nodes accept %d: raise their ulimit -n or max-connections, or make the run smaller", held, room)
	}
	return nil
}

// checkPorts checks that there are enough local ports. Each pair of source and server address has the whole port range.
func (e *Env) checkPorts(ports machine.Ports, held, closed int) error {
	targets := map[netip.AddrPort]bool{}
	for _, to := range e.Node.Addresses() {
		targets[to.IP] = true
	}
	first, sources := e.Node.Endpoints[0], len(e.Sources)
	if sources == 0 && first.ManySources() {
		sources = (held + load.PerSource - 1) / load.PerSource
	}

	needed, room := held+ports.Lingering(closed, first.IP.Addr().IsLoopback()), ports.Count*max(1, sources)*len(targets)
	if ports.Count > 0 && needed > room {
		return fmt.Errorf("the run needs %d local ports, of which %d are for closed connections in TIME_WAIT, and this machine has %d: "+
			"add --source-addresses, widen net.ipv4.ip_local_port_range, or distribute the run with --part", needed, needed-held, room)
	}
	return nil
}
