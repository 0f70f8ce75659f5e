package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/callout"
	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// This file tries addresses and other services for Config.CheckStart.

// serviceWait is how long another service may take to answer a check.
const serviceWait = 5 * time.Second

// listenAddresses needs a resolved configuration.
func (c *Config) listenAddresses() map[string]string {
	return map[string]string{"listen": c.Listen, "admin": c.Admin, "metrics-listen": c.MetricsListen, "gossip": c.Place.Gossip, "peer": c.Place.Peer}
}

func (s startCheck) tryAddresses() error {
	var errs []error
	settings := slices.Sorted(maps.Keys(s.next.Addresses))
	for i, setting := range settings {
		address := s.next.Addresses[setting]
		for _, other := range settings[:i] {
			if overlap(address, s.next.Addresses[other]) {
				errs = append(errs, fmt.Errorf("%s, %s: both need %s", other, setting, address))
			}
		}
		// An operator's shell may lack the service's right to low ports.
		if err := s.tryListening(setting, address); s.isService || !errors.Is(err, os.ErrPermission) {
			errs = append(errs, settingError(setting, err))
		}
	}
	if s.changed("advertise") {
		errs = append(errs, s.own.Place.addresses().CheckAdvertise())
	}
	return errors.Join(errs...)
}

// overlap reports whether only one of two addresses can be listened on.
func overlap(a, b string) bool {
	isWildcard := func(host string) bool {
		ip, _ := netip.ParseAddr(host)
		return host == "" || ip.IsUnspecified()
	}
	hostA, portA := agent.SplitHost(a)
	hostB, portB := agent.SplitHost(b)
	sameHost := hostA == hostB || agent.IsLoopback(a) && hostB == "localhost" || agent.IsLoopback(b) && hostA == "localhost"
	return portA != "" && portA != "0" && portA == portB && (sameHost || isWildcard(hostA) || isWildcard(hostB))
}

// tryListening listens on an address. If the running node may hold its port, it tries only the host.
func (s startCheck) tryListening(setting, address string) error {
	held := slices.Collect(maps.Values(s.last.Addresses))
	mayBeHeld := len(held) == 0 || slices.ContainsFunc(held, func(own string) bool { return own == address || overlap(own, address) })
	switch isSocketFile := strings.Contains(address, "/"); {
	case address == "":
		return nil
	case isSocketFile && mayBeHeld:
		_, err := os.Stat(filepath.Dir(address))
		return err
	case isSocketFile:
		return closed(admin.Listen(address))
	case mayBeHeld:
		host, _ := agent.SplitHost(address)
		address = net.JoinHostPort(host, "0")
	}

	if err := closed(net.Listen("tcp", address)); err != nil || setting != "gossip" {
		return err
	}
	return closed(net.ListenPacket("udp", address))
}

func closed(c io.Closer, err error) error {
	if err != nil {
		return err
	}
	return c.Close()
}

// tryServices calls the services whose settings have changed. One that is only down, with the same
// settings, stops no reload, because the next start does not need it.
func (s startCheck) tryServices() error {
	used := s.inForce.inUse()
	var errs []error
	try := func(setting, url string, call func(url string) error) {
		if s.changed(setting) && keyset.IsURL(url) {
			errs = append(errs, settingError(setting, call(url)))
		}
	}

	try("issuer-keys", used.Issuer.Keys, func(url string) error { return keyset.Try(context.Background(), url) })
	if used.Web.ClientID != "" { // the web app finds the login page there
		try("issuer", strings.TrimSuffix(used.Issuer.Name, "/")+"/.well-known/openid-configuration", answers(http.MethodGet, http.StatusNotFound))
	}
	// A receiver refuses a request without a signature. Only the hook gets a POST, because no message passes without it.
	try("before-send-url", used.BeforeSend.URL, answers(http.MethodPost, http.StatusNotFound, http.StatusMethodNotAllowed))
	try("registration-webhook", used.Webhook.URL, answers(http.MethodHead))
	try("webhook-url", used.Events.URL, answers(http.MethodHead))

	if s.own.hasPipe() {
		return errors.Join(errs...)
	}
	if used.Media.S3.URL != "" && !s.inForce.lacks.Stops("media-store") {
		errs = append(errs, s.tryBucket())
	}
	if used.Backup.To != "" && !s.inForce.lacks.Stops("backup-to") {
		errs = append(errs, s.tryBackups())
	}
	return errors.Join(errs...)
}

// answers returns a call that sends an empty request, and fails without a response or with one of these statuses.
func answers(method string, wrong ...int) func(url string) error {
	return func(url string) error {
		u, err := callout.Parse(url)
		if err != nil {
			return err
		}
		request := &http.Request{Method: method, URL: u, Header: http.Header{"User-Agent": {"rookery"}}}
		response, _, err := callout.Do(callout.Client(u, serviceWait, callout.SameHost), request, 1<<20) //nolint:bodyclose // Do has closed it
		if err == nil && slices.Contains(wrong, response.StatusCode) {
			return fmt.Errorf("it answers with status %d", response.StatusCode)
		}
		return err
	}
}

// tryBucket always asks, because the files with the credentials may have changed.
func (s startCheck) tryBucket() error {
	bucket, err := s.inForce.Media.S3.bucket()
	if err != nil {
		return err
	}
	defer bucket.Close()
	return s.judgeDestination("media-store", s.inForce.probeBucket(bucket))
}

func (s startCheck) tryBackups() error {
	plan, err := s.inForce.backupPlan()
	if err != nil {
		return err
	}
	// The running node may be stuck on that mount, and a process that looks it up too could not even exit.
	if _, isDir := plan.Folder.(backup.Directory); isDir && s.last.Digests != nil && !s.changed("backup-to") {
		return nil
	}
	if err := s.own.checkBackupPlace(plan); err != nil {
		return err
	}
	return s.judgeDestination("backup-to", probeBackups(plan))
}

func (s startCheck) judgeDestination(setting string, err error) error {
	if s.changed(setting) {
		return err
	}
	return ifRefused(err)
}
