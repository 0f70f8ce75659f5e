package enroll

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/membership"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster is a first node that serves on loopback, with a meta group in memory.
type cluster struct {
	*Service
	t       *testing.T
	address string
	records sync.Map
	roles   sync.Map // of the members

	revoked sync.Map

	guarded atomic.Pointer[control.View] // replaces the view of the fields above
	cutOff  atomic.Bool                  // from the meta group
}

func (c *cluster) View() *control.View {
	if v := c.guarded.Load(); v != nil {
		return v
	}
	v := &control.View{}
	for node := range c.revoked.Range {
		v.Revoked = append(v.Revoked, node.(string))
	}
	for node, role := range c.roles.Range {
		v.Members = append(v.Members, control.Member{Node: node.(string), Roles: []string{role.(string)}})
	}
	return v
}

func (c *cluster) CheckReturning(_ context.Context, node string) error {
	if _, ok := c.revoked.Load(node); ok {
		return control.ErrRemoved
	}
	if _, ok := c.roles.Load(node); !ok {
		return control.ErrNoMember
	}
	return nil
}

// Call serves what a Service asks of the meta group.
func (c *cluster) Call(ctx context.Context, req *controlpb.Request) (*controlpb.Response, error) {
	if put := req.GetPutRecord(); put != nil {
		c.records.Store(put.GetName(), put.GetValue())
		return nil, nil
	}
	if c.cutOff.Load() {
		return nil, control.ErrUnavailable
	}
	check := req.GetCheckKey()
	if key, _ := c.Record(ctx, control.EnrollmentRecord(check.GetNode())); !bytes.Equal(key, check.GetPublicKey()) {
		return nil, control.ErrPublicKey
	}
	return nil, nil
}

func (c *cluster) Record(_ context.Context, name string) ([]byte, error) {
	stored, _ := c.records.Load(name)
	value, _ := stored.([]byte)
	return value, nil
}

func (c *cluster) CreateRecord(_ context.Context, name string, value []byte, _ time.Duration) ([]byte, error) {
	c.records.Store(name, value)
	return value, nil
}

func (c *cluster) DeleteRecord(_ context.Context, name string) error {
	c.records.Delete(name)
	return nil
}

func (c *cluster) open(dir Dir, data bool) *Service {
	s, err := Open(Config{Dir: dir, Data: data, Cluster: c, Log: slog.New(slog.DiscardHandler), Alive: func() []membership.Member {
		return []membership.Member{{Node: c.Cert.Node, Roles: []string{control.RoleData}, Peer: c.address, Gossip: c.address}}
	}})
	must(c.t, err)
	return s
}

func newCluster(t *testing.T) (*cluster, Token) {
	c, dir, node := &cluster{t: t}, In(t.TempDir()), uuid.NewString()
	_, err := dir.Init(uuid.NewString(), node, Addresses{})
	must(t, err)
	c.Service = c.open(dir, true)
	c.roles.Store(node, control.RoleData)
	l, err := tls.Listen("tcp", "127.0.0.1:0", c.TLS())
	must(t, err)
	c.address = l.Addr().String()
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if conn := conn.(*tls.Conn); conn.Handshake() == nil {
				c.Serve(t.Context(), conn, conn.ConnectionState())
			}
			conn.Close()
		}
	})
	t.Cleanup(func() { l.Close(); serving.Wait() })
	created, err := c.CreateToken(t.Context(), "", DefaultTTL)
	must(t, err)
	token, err := ParseToken(created.Token)
	must(t, err)
	return c, token
}

// Both ends verify each other, and a refused node keeps nothing.
func TestJoinIsRefused(t *testing.T) {
	c, token := newCluster(t)
	other, _ := newCluster(t)
	refused := func(token Token, node, want string) {
		t.Helper()
		dir := In(t.TempDir())
		if err := dir.Join(t.Context(), token, node, true, Addresses{}); err == nil || !strings.Contains(err.Error(), want) || dir.Has("") {
			t.Errorf("want %q and no files: %v", want, err)
		}
	}
	refused(Token{token.authority, token.secret, []string{other.address}, nil}, uuid.NewString(), errAuthority.Error())
	refused(Token{authority: token.authority, addresses: token.addresses}, uuid.NewString(), ErrToken.Error())
	refused(token, c.Cert.Node, "a member already")
	refused(token, "", "not a UUID")

	token.addresses = []string{other.address, c.address} // one good address is enough
	must(t, In(t.TempDir()).Join(t.Context(), token, uuid.NewString(), true, Addresses{}))
	must(t, c.RevokeToken(t.Context(), token))
	refused(token, uuid.NewString(), ErrToken.Error())
	if err := c.RevokeToken(t.Context(), token); !errors.Is(err, ErrToken) {
		t.Errorf("revoked twice: %v", err)
	}
}

// Only members get their next certificate, and the CA's key follows the data role.
func TestRenewalFollowsMembership(t *testing.T) {
	c, token := newCluster(t)
	dir, node := In(t.TempDir()), uuid.NewString()
	must(t, dir.Join(t.Context(), token, node, false, Addresses{}))
	own, err := tls.LoadX509KeyPair(dir.Path(CertFile), dir.Path(KeyFile))
	must(t, err)
	due, err := c.authority.Load().Certify(node, own.Leaf.PublicKey, time.Now().Add(renewBefore-time.Minute))
	must(t, errors.Join(err, dir.Write(map[string][]byte{CertFile: due})))
	if err := c.open(dir, false).renew(t.Context()); err == nil || !strings.Contains(err.Error(), "not a member") {
		t.Errorf("a removed node: %v", err)
	}
	c.roles.Store(node, control.RoleGateway)
	must(t, c.open(dir, false).renew(t.Context()))
	if left := time.Until(c.open(dir, false).Cert.Expires()); left < certificateLife-time.Hour {
		t.Errorf("renewed for %v", left)
	}
	if resp, err := c.open(dir, false).nextCertificate(t.Context(), false); err != nil || resp.CAKey != nil {
		t.Errorf("a gateway is sent the CA's key, or nothing: %v", err)
	}
	for _, step := range []struct {
		known         string
		data, wantKey bool
	}{{control.RoleGateway, true, false}, {control.RoleData, true, true}, {control.RoleGateway, false, false}} {
		c.roles.Store(node, step.known)
		if err := c.open(dir, step.data).renew(t.Context()); dir.Has(CAKeyFile) != step.wantKey {
			t.Errorf("%+v: %v", step, err)
		}
	}
	other, _ := newCluster(t)
	other.roles.Store(node, control.RoleGateway)
	if _, err := ask(t.Context(), []string{other.address}, pinned(other.fingerprint, nil, own), request{}); err == nil {
		t.Error("another CA has renewed the certificate")
	}
}

// A certificate from a leaked token must expire unless its holder joins, where the operator can see and
// remove it. A forgotten gateway looks the same, and renews once it is a member again.
func TestUnknownNodeCannotRenew(t *testing.T) {
	c, token := newCluster(t)
	dir, node := In(t.TempDir()), uuid.NewString()
	must(t, dir.Join(t.Context(), token, node, false, Addresses{}))
	must(t, c.RevokeToken(t.Context(), token))
	gateway := c.open(dir, false)
	if _, err := gateway.nextCertificate(t.Context(), false); err == nil || !strings.Contains(err.Error(), "not a member") {
		t.Errorf("before it has joined: %v", err)
	}
	c.roles.Store(node, control.RoleGateway)
	_, err := gateway.nextCertificate(t.Context(), false)
	must(t, err)
	c.roles.Delete(node)
	c.revoked.Store(node, true)
	if _, err := gateway.nextCertificate(t.Context(), false); err == nil || !strings.Contains(err.Error(), "permanently removed") {
		t.Errorf("after its removal: %v", err)
	}
}

// A token survives pasting, and a part of one is refused before it reaches the network.
func TestParseToken(t *testing.T) {
	want := Token{Fingerprint{1}, [secretLen]byte{2}, []string{"10.0.0.1:7947", "[::1]:1"}, []pin{{',', '#'}, {3}}}
	text := want.encode()
	for _, pasted := range []string{text, "\ufeff" + text + "\r\n", `"` + text + `"`, "“" + text + "”", text[:60] + "\n  " + text[60:]} {
		if got, err := ParseToken(pasted); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v", pasted, err)
		}
	}
	for i := range len(text) {
		if _, err := ParseToken(text[:i]); err == nil {
			t.Errorf("accepted the first %d bytes", i)
		}
	}
}

// Later versions must read the file, and this one must not misread theirs.
func TestAddressFormats(t *testing.T) {
	got, err := Dir("testdata/format1").Addresses()
	if err != nil || !reflect.DeepEqual(got, Addresses{"0.0.0.0:7946", "0.0.0.0:7947", "10.0.0.2", []string{"10.0.0.1:7946"}}) {
		t.Errorf("%+v: %v", got, err)
	}
	dir := Dir(t.TempDir())
	must(t, dir.Write(map[string][]byte{AddressFile: []byte(`{"format":2}`)}))
	if _, err := dir.Addresses(); err == nil {
		t.Error("read an unknown format")
	}
}

// A token for gateways gives no way to the CA's key, even if the cluster took its node for a data node.
func TestGatewayTokenNeverGivesTheKey(t *testing.T) {
	c, _ := newCluster(t)
	created, err := c.CreateToken(t.Context(), control.RoleGateway, DefaultTTL)
	must(t, err)
	token, err := ParseToken(created.Token)
	must(t, err)
	dir, node := In(t.TempDir()), uuid.NewString()
	refused := func(what string, err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) || dir.Has(CAKeyFile) {
			t.Errorf("%s: %v", what, err)
		}
	}
	refused("joining as a data node", dir.Join(t.Context(), token, node, true, Addresses{}), ErrGatewayOnly.Error())
	must(t, dir.Join(t.Context(), token, node, false, Addresses{}))
	c.roles.Store(node, control.RoleData)
	renewed, err := c.open(dir, false).nextCertificate(t.Context(), false)
	must(t, errors.Join(err, dir.Write(map[string][]byte{CertFile: renewed.Cert})))
	refused("changing roles after a renewal", c.open(dir, true).renew(t.Context()), ErrGatewayOnly.Error())

	c.roles.Delete(node)
	c.revoked.Store(node, true)
	refused("joining again after its removal", dir.Join(t.Context(), token, node, false, Addresses{}), "permanently removed")
}
