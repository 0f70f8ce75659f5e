package node

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/store"
)

// CheckStart finds what would end a start or a feature although Validate and Look pass. It parses the files,
// except pipes. If a node has used the data directory, it compares the settings with that node's cluster, and
// tries the addresses and services that have changed since it started. That node may be running.
func (c Config) CheckStart() error {
	return c.checkStart(os.Getenv("MAINPID") != "") // systemd sets it for the commands of a reload
}

// CheckRestart is CheckStart for the configuration that is to replace the node's.
func (n *Node) CheckRestart(next Config) error {
	if filepath.Clean(next.Data) != filepath.Clean(n.cfg.Data) {
		return errOtherData(next.Data)
	}
	return next.checkStart(true)
}

func errOtherData(data string) error {
	return fmt.Errorf("data: the running node does not use %s; stop the node to move its data", data)
}

// run describes a running node. It is in the data directory, so that every process checks alike.
type run struct {
	// Addresses are where it listens, and Digests stand for the other settings that a check tries.
	Addresses map[string]string `json:"addresses"`
	Digests   map[string]string `json:"digests"`
}

func (c *Config) run() run {
	var secret []byte
	if c.files.isRegular(c.Place.SecretFile) {
		read, _ := certs.ReadSecret(c.Place.SecretFile) // Look reports the error
		secret = cmp.Or(read, &certs.Secret{}).GossipKey
	} else if c.files.isRegular(c.Place.Key) {
		secret, _ = readKey(c.Place.Key)
	}

	r := run{Addresses: c.listenAddresses(), Digests: map[string]string{}}
	for name, value := range map[string]any{
		"advertise": c.Place.Advertise, "disk-reserve": c.DiskReserve, "cluster-key": secret,
		"issuer-keys": c.Issuer.Keys, "issuer": c.Issuer.Name + c.Web.ClientID,
		"before-send-url": c.BeforeSend.URL, "webhook-url": c.Events.URL, "registration-webhook": c.Webhook.URL,
		"media-store": c.Media.S3.describe(), "backup-to": absoluteLocation(c.Backup.To) + c.Backup.S3.Endpoint,
	} {
		r.Digests[name] = fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, value)))
	}
	return r
}

func (c *Config) describeRun(dir *datadir.Dir) {
	description, _ := json.Marshal(c.run()) // strings always marshal
	if err := dir.SetRunning(description); err != nil {
		c.Log.Warn("cannot describe this run, so the check before a reload does not know what has changed", "err", err)
	}
}

// startCheck compares a configuration with what the data directory tells of its node.
type startCheck struct {
	own       *Config
	inForce   *liveConfig
	last      run // zero if the node does not run
	next      run
	isService bool // this process has the node's rights

	view *control.View // may be nil
	self control.Member
}

// changed reports whether a setting differs from that of the running node.
func (s startCheck) changed(setting string) bool {
	return s.last.Digests[setting] != "" && s.last.Digests[setting] != s.next.Digests[setting]
}

// checkStart is CheckStart. isService tells that the check is part of a running node's reload.
func (c Config) checkStart(isService bool) error {
	if err := errors.Join(c.checkServiceFiles(), c.checkClientCertificate()); err != nil {
		return err
	}

	c.Place = c.Place.resolved(c.Data)
	s := startCheck{own: &c, next: c.run(), isService: isService}
	at, _ := datadir.ReadIdentity(c.Data) // Start reports the error with more detail
	dir := datadir.ReadOutside(c.Data)
	isDescribed := json.Unmarshal(dir.Running, &s.last) == nil // an older version describes no run
	if isService && !isDescribed && !at.Begun {
		return errOtherData(c.Data)
	}
	if !at.Begun {
		return nil // the configuration may be for another machine
	}

	if view, err := control.Decode(dir.View); err == nil && dir.View != nil {
		s.view = view
	}
	s.self, _ = s.view.Node(at.Node)
	settings := &live{own: &c, self: control.Member{Node: at.Node, Roles: c.Place.Roles, Limits: c.ownLimits(), Stated: c.statements()}}
	s.inForce = settings.configuration(s.view, s.view.Settings())
	return errors.Join(s.checkMembership(), s.checkDisk(dir.Stores), s.tryAddresses(), s.tryServices())
}

func (c Config) checkClientCertificate() error {
	if !c.files.isRegular(c.TLSCert) || !c.files.isRegular(c.TLSKey) {
		return nil
	}
	pair, err := plaintext.KeyPair(c.TLSCert, c.TLSKey)
	if err == nil && time.Now().After(pair.Leaf.NotAfter) {
		err = fmt.Errorf("%s expired at %s", c.TLSCert, pair.Leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	return settingError("tls-cert, tls-key", err)
}

// checkMembership finds the settings with which the node would lose its cluster, or the cluster its service.
func (s startCheck) checkMembership() error {
	p := s.own.Place
	errs := []error{s.own.checkAllowedRoles()}
	if token, err := enroll.ParseToken(p.JoinToken); err == nil && !enroll.In(s.own.Data).JoinedWith(token) {
		errs = append(errs, errors.New("join-token: the node has not joined with this token; leave it out"))
	}
	if s.self.Node == "" {
		return errors.Join(errs...)
	}

	others := slices.DeleteFunc(slices.Clone(s.view.Members), func(m control.Member) bool { return m.Node == s.self.Node })
	if len(others) > 0 && !agent.IsLoopback(s.self.Gossip) && p.addresses().Standalone() {
		errs = append(errs, settingError("gossip", agent.ErrNoGossipAddress))
	}
	if len(others) > 0 && s.changed("cluster-key") {
		errs = append(errs, errors.New("cluster-secret-file, cluster-key: the running node has another secret, so it would lose the other nodes; stop all nodes to change it"))
	}
	for _, role := range s.self.Roles {
		isLast := !slices.ContainsFunc(others, func(m control.Member) bool { return m.Has(role) })
		if isLast && !slices.Contains(p.Roles, role) {
			errs = append(errs, fmt.Errorf("roles: no other node has the role %s; add one first", role))
		}
	}
	return errors.Join(append(errs, s.inForce.refusesClients())...)
}

func (s startCheck) checkDisk(stores []string) error {
	if free, err := store.FreeBytes(s.own.Data); err == nil && s.changed("disk-reserve") && free < s.own.DiskReserve {
		return fmt.Errorf("disk-reserve: only %d MiB are free, so checkpoints would stop", free>>20)
	}
	for _, dir := range stores {
		if err := store.CheckSpaceToOpen(dir); errors.Is(err, store.ErrNoSpace) {
			return settingError("data", err)
		}
	}
	return nil
}
