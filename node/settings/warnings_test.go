package settings

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Only the address that is listened on counts: the setting may be a name, or lack a host.
func TestAdminWarning(t *testing.T) {
	everywhere := &net.TCPAddr{IP: net.IPv6unspecified}
	for _, c := range []struct {
		address net.Addr
		lock    AdminLock
		want    string
	}{
		{everywhere, AdminLock{}, "no token"},
		{everywhere, AdminLock{TLSCert: "cert"}, "no token"},
		{everywhere, AdminLock{TokenFile: "token"}, "no TLS"},
		{everywhere, AdminLock{TokenFile: "token", TLSCert: "cert"}, ""},
		{&net.TCPAddr{IP: net.IPv6loopback}, AdminLock{}, ""},
		{&net.UnixAddr{Name: "admin.sock"}, AdminLock{}, ""},
	} {
		if w := c.lock.warning(c.address); (w == nil) != (c.want == "") || w != nil && !strings.Contains(w.Cause, c.want) {
			t.Errorf("%+v: %+v", c, w)
		}
	}
}

// A node alone learns its address from an HTTP proxy's headers. A TCP proxy and other nodes have none.
func TestPublicURLWarning(t *testing.T) {
	proxy := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	for name, c := range map[string]struct {
		change func(*Config)
		warns  bool
	}{
		"an HTTP proxy":      {func(c *Config) { c.Conns.TrustedProxies = proxy }, false},
		"that, in a cluster": {func(c *Config) { c.Conns.TrustedProxies, c.Place.Gossip = proxy, "127.0.0.1:7946" }, true},
		"a TCP proxy":        {func(c *Config) { c.Conns.Proxies = proxy }, true},
		"that, with a URL":   {func(c *Config) { c.Conns.Proxies, c.PublicURL = proxy, "wss://example.org/v1/ws" }, false},
	} {
		cfg := DefaultConfig()
		if c.change(&cfg); (cfg.PublicURLWarning() != nil) != c.warns {
			t.Errorf("%s: warns: %v", name, !c.warns)
		}
	}
}

// A schedule keeps its backups for backup-every times backup-keep.
func TestShortBackupRetention(t *testing.T) {
	for keep, want := range map[int]int{59: 1, 60: 0} {
		own := DefaultConfig()
		own.Backup = BackupConfig{To: "backups", Every: time.Minute, Keep: keep}
		if got := overlay(own, sources{}).shortRetentions(); len(got) != want {
			t.Errorf("%d backups: %+v", keep, got)
		}
	}
}

// Taking the key out of the last node's settings ends the encryption, which must not go unnoticed.
func TestBackupsWithoutAKeyGetAWarning(t *testing.T) {
	for key, want := range map[string]int{"": 1, "backup.key": 0} {
		own := DefaultConfig()
		own.Backup.To, own.Backup.KeyFile = "/backups", key
		if got := overlay(own, sources{Stated: own.Statements()}).serviceWarnings(&own); len(got) != want {
			t.Errorf("with the key %q: %v", key, got)
		}
	}
}

// An inherited history is no surprise while a member states it.
func TestStatusWarnsOfAHistoryThatNoNodeStates(t *testing.T) {
	own, stored := DefaultConfig(), &controlpb.Settings{History: int64(time.Hour), HistoryOfferedBy: 1}
	for _, from := range []service.Inherited{{Node: 1}, {Unstated: true}} {
		from.Value = "3600000000000"
		c := overlay(own, sources{inherited: service.Inheritance{"history": from}, Stored: stored, number: 2})
		if warnings := c.offeredHistory(&own); (len(warnings) > 0) != from.Unstated {
			t.Errorf("%+v gives the warnings %v", from, warnings)
		}
	}
}
