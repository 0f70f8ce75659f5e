package enroll

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/peer"
)

// holder is a node's certificate and key.
type holder struct {
	node string
	tls.Certificate
}

// mint does what anyone with the CA's key can.
func (c *cluster) mint(node string) holder {
	key, public, err := certs.NewKey()
	must(c.t, err)
	cert, err := c.authority.Load().Certify(node, public, time.Now().Add(time.Hour))
	must(c.t, err)
	pair, err := tls.X509KeyPair(cert, key)
	must(c.t, err)
	return holder{node, pair}
}

func (h holder) member() control.Member {
	return control.Member{Node: h.node, PublicKey: h.Leaf.RawSubjectPublicKeyInfo, Roles: []string{control.RoleData}}
}

// guardedView lists the first node with its key, and further members.
func (c *cluster) guardedView(revoked []string, members ...control.Member) *control.View {
	first := control.Member{Node: c.Cert.Node, PublicKey: c.Cert.PublicKey(), Peer: c.address, Roles: []string{control.RoleData}}
	return &control.View{Revoked: revoked, Members: append(members, first)}
}

// join enrolls a new data node with a new token.
func (c *cluster) join() (Dir, holder) {
	dir, node := In(c.t.TempDir()), uuid.NewString()
	must(c.t, dir.Join(c.t.Context(), c.token(), node, true, Addresses{}))
	pair, err := tls.LoadX509KeyPair(dir.Path(CertFile), dir.Path(KeyFile))
	must(c.t, err)
	return dir, holder{node, pair}
}

func (c *cluster) token() Token {
	created, err := c.CreateToken(c.t.Context(), "", DefaultTTL)
	must(c.t, err)
	token, err := ParseToken(created.Token)
	must(c.t, err)
	return token
}

// fixedView is a node that has not heard of later views.
type fixedView struct {
	*cluster
	view *control.View
}

func (f fixedView) View() *control.View { return f.view }

func (c *cluster) openWithView(dir Dir, v *control.View) *Service {
	cfg := c.cfg
	cfg.Dir, cfg.Cluster = dir, fixedView{c, v}
	s, err := Open(cfg)
	must(c.t, err)
	return s
}

func expectTrust(t *testing.T, s *Service, who string, h holder, want error) {
	t.Helper()
	if err := s.Verify(t.Context(), h.node, h.Leaf); !errors.Is(err, want) {
		t.Errorf("%s: got %v, want %v", who, err, want)
	}
}

// After a removal, the CA's signature proves nothing: only a join token introduces a key.
func TestOnlyRecordedKeysAreTrusted(t *testing.T) {
	c, _ := newCluster(t)
	member, upgrading, removed, stranger := c.mint(uuid.NewString()), c.mint(uuid.NewString()), c.mint(uuid.NewString()), c.mint(uuid.NewString())

	c.guarded.Store(c.guardedView(nil, member.member()))
	expectTrust(t, c.Service, "a stranger before any removal", stranger, nil)
	expectTrust(t, c.Service, "an impostor before any removal", c.mint(member.node), peer.ErrForeignKey)

	c.guarded.Store(c.guardedView([]string{removed.node}, member.member(), control.Member{Node: upgrading.node}))
	_, joiner := c.join()
	expectTrust(t, c.Service, "a member", member, nil)
	expectTrust(t, c.Service, "a member that has yet to record its key", upgrading, nil)
	expectTrust(t, c.Service, "a node with a token", joiner, nil)
	expectTrust(t, c.Service, "the removed node", removed, peer.ErrForeignKey)
	expectTrust(t, c.Service, "a stranger", stranger, peer.ErrForeignKey)
	expectTrust(t, c.Service, "an impostor of a member", c.mint(member.node), peer.ErrForeignKey)
	expectTrust(t, c.Service, "an impostor of a new node", c.mint(joiner.node), peer.ErrForeignKey)

	c.roles.Store(member.node, control.RoleData)
	renewal := pinned(c.fingerprint, nil, c.mint(member.node).Certificate)
	if _, err := ask(t.Context(), []string{c.address}, renewal, request{}); err == nil || !strings.Contains(err.Error(), peer.ErrForeignKey.Error()) {
		t.Errorf("an impostor's renewal: %v", err)
	}
}

// A node that was down learns of removals and joins before it trusts anyone, even without the meta group.
func TestReturningNodeCatchesUpFirst(t *testing.T) {
	c, _ := newCluster(t)
	removed, successor := c.mint(uuid.NewString()), c.mint(uuid.NewString())
	old := c.guardedView(nil, removed.member())
	c.guarded.Store(old)
	dir, _ := c.join()

	c.guarded.Store(c.guardedView([]string{removed.node}, successor.member()))
	c.cutOff.Store(true)
	for name, view := range map[string]*control.View{"with an old view": old, "without a view": nil} {
		returning := c.openWithView(dir, view)
		expectTrust(t, returning, name+", the removed node", removed, peer.ErrForeignKey)
		expectTrust(t, returning, name+", its successor", successor, nil)
		expectTrust(t, returning, name+", a stranger", c.mint(uuid.NewString()), control.ErrUnavailable)
	}
}

// A running node that was cut off may find the meta group led by a node that it does not know.
func TestUnknownLeaderIsLearnedFromAKnownNode(t *testing.T) {
	c, _ := newCluster(t)
	revoked, leader := []string{uuid.NewString()}, c.mint(uuid.NewString())
	old := c.guardedView(revoked)
	c.guarded.Store(old)
	dir, _ := c.join()
	node := c.openWithView(dir, old)
	node.trust.catchUp()

	c.guarded.Store(c.guardedView(revoked, leader.member()))
	c.cutOff.Store(true)
	expectTrust(t, node, "the first call", leader, control.ErrUnavailable)
	expectTrust(t, node, "the second call", leader, nil)
}

// A removed node that answers a returning one cannot introduce its accomplice.
func TestRevokedNodeAddsNoKeys(t *testing.T) {
	key := listed{Key: []byte{1}}
	own := &roster{Members: map[string]listed{"honest": key, "removed": key}}
	all := own.with(map[string]*roster{
		"honest":  {Members: map[string]listed{"successor": key}, Revoked: []string{"removed"}},
		"removed": {Members: map[string]listed{"accomplice": key}},
		"former":  {Members: map[string]listed{"accomplice": key}, Revoked: []string{"honest"}},
	})
	if len(all.Members) != 2 || all.Members["honest"].Key == nil || all.Members["successor"].Key == nil {
		t.Errorf("%+v", all)
	}
}

// A token's secret goes only to the nodes that the token names, not to whoever has the CA's key.
func TestTokenIsNotShownToAnotherHolderOfTheCA(t *testing.T) {
	c, _ := newCluster(t)
	c.guarded.Store(c.guardedView(nil))
	token := c.token()

	// The node at the token's address now has another key.
	impostor := c.mint(c.Cert.Node)
	key, err := x509.MarshalPKCS8PrivateKey(impostor.PrivateKey)
	must(t, errors.Join(err, c.cfg.Dir.Write(map[string][]byte{
		KeyFile:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		CertFile: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: impostor.Leaf.Raw}),
	})))
	_, err = c.Cert.Reload()
	must(t, err)
	if err := In(t.TempDir()).Join(t.Context(), token, uuid.NewString(), true, Addresses{}); !errors.Is(err, errOtherNode) {
		t.Error(err)
	}
}
