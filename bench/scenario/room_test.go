package scenario

import (
	"fmt"
	"math"
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/target"
)

// A run that would run out of ports partway through is refused before it starts. A closed connection still occupies its
// port, unless tcp_tw_reuse lets the kernel reuse the port.
func TestPortsMustSuffice(t *testing.T) {
	for _, c := range []struct {
		to, reuse             string
		sources, held, closed int
		fits                  bool
	}{
		{"192.0.2.1:80", "2", 0, 1000, 0, true}, {"192.0.2.1:80", "2", 0, 1001, 0, false}, {"192.0.2.1:80", "2", 2, 2000, 0, true},
		{"192.0.2.1:80", "2", 0, 600, 600, false}, {"192.0.2.1:80", "1", 0, 600, 600, true},
		{"127.0.0.1:80", "2", 0, 50_000, 50_000, true}, {"127.0.0.1:80", "2", 1, 1001, 0, false},
	} {
		ports := machine.ReadPorts(fstest.MapFS{
			"proc/sys/net/ipv4/ip_local_port_range": {Data: []byte("40000\t40999\n")},
			"proc/sys/net/ipv4/tcp_tw_reuse":        {Data: []byte(c.reuse)},
			"proc/sys/net/ipv4/tcp_max_tw_buckets":  {Data: []byte("65536")},
		})
		e := Env{Node: &target.Node{Endpoints: []endpoint.Endpoint{endpoint.Own(c.to, false)}}, Sources: make([]netip.Addr, c.sources)}
		if err := e.checkPorts(ports, c.held, c.closed); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// If the users do not fit in one worker, the error gives the cause, and the lowest open-file limit at which they would
// fit.
func TestOneWorkerNamesTheLimit(t *testing.T) {
	populate := func(users int, e Env) error {
		e.Node = &target.Node{Endpoints: []endpoint.Endpoint{endpoint.Own("127.0.0.1:80", false)}}
		_, err := (&phoneWorld{World: &World{env: &e}}).populate(&Phones{Users: users, Ramp: []float64{1}})
		return err
	}
	for users, needed := range map[int]int{80: 168, 1000: 1260} {
		said := fmt.Sprint(populate(users, Env{Descriptors: needed - 1}))
		if want := fmt.Sprintf("need a limit of %d open files, and the limit is %d", needed, needed-1); !strings.Contains(said, want) || strings.Contains(said, "--workers") {
			t.Errorf("got %s, want %s", said, want)
		}
		if err := populate(users, Env{Descriptors: needed}); err != nil {
			t.Error(err)
		}
	}
	if said := fmt.Sprint(populate(80, Env{Descriptors: 1024, Workers: 2})); !strings.Contains(said, "omit --workers") || strings.Contains(said, "ulimit") {
		t.Errorf("got %s", said)
	}
}

// --mix sets shares of deliveries, so a chat type with larger groups gets fewer messages.
func TestMixIsOfDeliveries(t *testing.T) {
	w := phoneWorld{visits: func(float64) float64 { return 0 }, kinds: []chatKind{{reach: 1}, {size: 8, reach: 7}, {size: 201, reach: 200, flows: load.Span{To: 1}}}}
	if err := w.mix.Set("direct=60, group201=40%"); err != nil {
		t.Fatal(err)
	}
	var rates []string
	for _, part := range w.traffic(mixedChats, 1000).Parts {
		rates = append(rates, fmt.Sprint(math.Round(part.Rate)))
	}
	if got := strings.Join(rates, " "); got != "600 2" || w.traffic("groups8", 700).Rate != 100 {
		t.Errorf("got %s messages a second", got)
	}
}
