package control

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// MemberState is a node's state in the cluster.
type MemberState uint8

// The states of a member:
//
//	Joining   has a number, but holds no replicas
//	Ready     has reported that it is up; replicas may be placed on it
//	Lost      was unreachable for so long that other nodes took over its replicas;
//	          becomes Ready again when it returns
//	Leaving   is being removed by the operator; its replicas move away
//	Removed   appears in no View; permanently, unless by Control.Expire
const (
	Joining MemberState = iota + 1
	Ready
	Lost
	Leaving
	Removed
)

// String returns the state's name.
func (s MemberState) String() string {
	switch s {
	case Joining:
		return "joining"
	case Ready:
		return "ready"
	case Lost:
		return "lost"
	case Leaving:
		return "leaving"
	case Removed:
		return "removed"
	}
	return fmt.Sprintf("state %d", uint8(s))
}

// Roles of nodes.
const (
	RoleData    = "data"    // holds replicas
	RoleGateway = "gateway" // serves clients
)

// Member is a node of the cluster, as the meta group stores it.
type Member struct {
	Node string // UUID
	// Number is 1 for the creator of the cluster. That of a removed gateway is reused.
	Number uint16
	// Base is added to the node's incarnation in routing. Its upper half is the version of the view
	// that gave the node its number, so a number's next holder looks like a restart of the last.
	// It is 0 for the creator, and for a number that was given before feature level 8.
	Base uint64
	// Incarnation is higher after each start of the node.
	Incarnation uint64
	Peer        string // address of its links, host:port; empty where it has none
	Gossip      string // address, host:port; empty where it has none
	Clients     string // URL of its WebSocket
	Roles       []string
	Zone        string
	Version     string // of the binary, for display
	State       MemberState
	Since       time.Time // when it entered the state
	// Supports is the highest feature level of the node's binary. It is set only in
	// a request for admission: a stored value would outlive a rollback.
	Supports feature.Level
	// Name is that of the machine or pod, or empty. See View.Replaced.
	Name string
	// Limits are zero on a node without the data role.
	Limits Limits
	// Stated has the service's settings that the node was started with. It is nil in a row from
	// before feature level 10, until the node describes itself again.
	Stated    service.Values
	withdrawn []string       // see withdrawals
	inherited service.Record // see applyInheritance
	// PublicKey is that of the node's certificate, in PKIX form. Only a cluster with join tokens
	// records it.
	PublicKey []byte

	expired bool // Removed by Expire, so it may return
}

// Has reports whether the node has a role.
func (m Member) Has(role string) bool { return slices.Contains(m.Roles, role) }

// View is the meta group's state as every node knows it. It is immutable. Of two views
// of one cluster, the one with the higher Version is newer.
type View struct {
	Version uint64
	Cluster string // UUID; empty before there is a cluster
	Shards  uint32
	// Level is the active feature level. Every member has recorded it, or does so
	// before it becomes Ready.
	Level feature.Level
	// Members are sorted by number. Removed ones are left out.
	Members []Member
	// Replicas lists, for each Raft group from 0 to Shards, the numbers of the nodes that
	// should hold it, the preferred leader first. It is only an intent: each group's
	// committed configuration decides.
	Replicas [][]uint16
	// Revoked are the ids of the nodes that were removed permanently, sorted.
	Revoked []string

	settings    *controlpb.Settings
	signing     string
	keys        map[string]Key
	vapid       *ecdsa.PrivateKey
	vapidPublic []byte // only without vapid
}

// Member finds a node by its number.
func (v *View) Member(number uint16) (Member, bool) {
	if v == nil {
		return Member{}, false
	}
	i, ok := slices.BinarySearchFunc(v.Members, number, func(m Member, n uint16) int { return cmp.Compare(m.Number, n) })
	if !ok {
		return Member{}, false
	}
	return v.Members[i], true
}

// Node finds a node by its UUID.
func (v *View) Node(node string) (Member, bool) {
	if v == nil {
		return Member{}, false
	}
	for i := range v.Members { // no copies: this runs for each shard in each tick
		if m := &v.Members[i]; m.Node == node {
			return *m, true
		}
	}
	return Member{}, false
}

// Of returns the numbers of the nodes that should hold a Raft group.
func (v *View) Of(group uint32) []uint16 {
	if v == nil || uint64(group) >= uint64(len(v.Replicas)) {
		return nil
	}
	return v.Replicas[group]
}

// WithKeysOf returns the view, with the keys and settings of an earlier one if it has no
// keys. A removed node is sent neither, but must serve as before until it stops.
func (v *View) WithKeysOf(was *View) *View {
	if len(v.keys) > 0 || was == nil {
		return v
	}
	with := *v
	with.signing, with.keys, with.vapid, with.vapidPublic = was.signing, was.keys, was.vapid, was.vapidPublic
	with.settings, with.Members = was.settings, slices.Clone(v.Members)
	for i := range with.Members {
		known, _ := was.Node(with.Members[i].Node)
		with.Members[i].Stated, with.Members[i].inherited = known.Stated, known.inherited
	}
	return &with
}

// Newer reports whether the view replaces another of the same cluster, which may be
// nil.
func (v *View) Newer(than *View) bool { return than == nil || v.Version > than.Version }

// ErrView means that a view cannot be decoded.
var ErrView = errors.New("control: invalid view")

// Proto returns the view in its wire form, private keys included.
func (v *View) Proto() *controlpb.View {
	p := v.header()
	p.Revoked = v.Revoked
	for i := range v.Members {
		p.Members = append(p.Members, v.Members[i].Proto())
	}
	for _, replicas := range v.Replicas {
		p.Groups = append(p.Groups, placed(replicas))
	}
	return p
}

// header is Proto without the parts that grow with the cluster.
func (v *View) header() *controlpb.View {
	p := &controlpb.View{Version: v.Version, Cluster: v.Cluster, Shards: v.Shards, Level: uint32(v.Level), VapidKey: v.vapidBytes(), VapidPublicKey: v.vapidPublic, Settings: v.settings}
	for _, k := range v.keys {
		key := &controlpb.SigningKey{Id: k.ID, PublicKey: k.Public, Number: k.number, Created: uint64(k.CreatedAt.UnixMilli())}
		if k.Private != nil {
			key.Seed, key.PublicKey = k.Private.Seed(), nil
		}
		p.Keys = append(p.Keys, key)
	}
	slices.SortFunc(p.Keys, func(a, b *controlpb.SigningKey) int { return cmp.Compare(a.GetNumber(), b.GetNumber()) })
	return p
}

// ViewOf is the inverse of Proto.
func ViewOf(p *controlpb.View) (*View, error) {
	v := &View{Version: p.GetVersion(), Cluster: p.GetCluster(), Shards: p.GetShards(), Level: feature.Level(p.GetLevel()), keys: map[string]Key{}}
	if v.Cluster == "" || v.Version == 0 || len(p.GetGroups()) != int(v.Shards)+1 {
		return nil, fmt.Errorf("%w: version %d of cluster %q, %d groups for %d shards", ErrView, v.Version, v.Cluster, len(p.GetGroups()), v.Shards)
	}
	for _, m := range p.GetMembers() {
		member, err := MemberOf(m)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrView, err)
		}
		if n := len(v.Members); n > 0 && v.Members[n-1].Number >= member.Number {
			return nil, fmt.Errorf("%w: number %d after %d", ErrView, member.Number, v.Members[n-1].Number)
		}
		v.Members = append(v.Members, member)
	}
	for _, g := range p.GetGroups() {
		replicas, err := replicasOf(g)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrView, err)
		}
		v.Replicas = append(v.Replicas, replicas)
	}
	for _, k := range p.GetKeys() {
		if err := v.addKey(k); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrView, err)
		}
	}
	v.Revoked = p.GetRevoked()
	v.vapidPublic, v.settings = p.GetVapidPublicKey(), p.GetSettings()
	if err := v.setVAPIDKey(p.GetVapidKey()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrView, err)
	}
	return v, nil
}

// Encode returns the view in its stored form, private keys included.
func (v *View) Encode() ([]byte, error) {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(v.Proto())
	if err != nil {
		return nil, fmt.Errorf("control: encode view: %w", err)
	}
	return b, nil
}

// Decode is the inverse of Encode.
func Decode(b []byte) (*View, error) {
	var p controlpb.View
	if err := proto.Unmarshal(b, &p); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrView, err)
	}
	return ViewOf(&p)
}

// Key signs tokens. Private is never logged or shown. A gateway may lack it for an older key.
type Key struct {
	ID        string
	Private   ed25519.PrivateKey
	Public    ed25519.PublicKey
	CreatedAt time.Time

	number uint64 // the highest signs
}

// Signing returns the key that signs new tokens, or false if there is none yet.
func (v *View) Signing() (Key, bool) {
	if v == nil {
		return Key{}, false
	}
	return v.Lookup(v.signing)
}

// Lookup finds a key by id: the signing one, or an older one that is not retired.
func (v *View) Lookup(id string) (Key, bool) {
	if v == nil {
		return Key{}, false
	}
	key, ok := v.keys[id]
	return key, ok
}

func (v *View) addKey(k *controlpb.SigningKey) error {
	var private ed25519.PrivateKey
	public := ed25519.PublicKey(k.GetPublicKey())
	if len(k.GetSeed()) == ed25519.SeedSize {
		private = ed25519.NewKeyFromSeed(k.GetSeed())
		public = private.Public().(ed25519.PublicKey)
	}
	if len(public) != ed25519.PublicKeySize {
		return fmt.Errorf("control: key %q has a seed of %d bytes", k.GetId(), len(k.GetSeed()))
	}
	v.keys[k.GetId()] = Key{
		ID: k.GetId(), Private: private, Public: public,
		CreatedAt: time.UnixMilli(int64(k.GetCreated())), number: k.GetNumber(),
	}
	if private != nil && k.GetNumber() > v.keys[v.signing].number {
		v.signing = k.GetId()
	}
	return nil
}
