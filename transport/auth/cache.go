package auth

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/slab"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// verified describes a token whose signature has been checked.
type verified struct {
	claims Claims
	key    string // key id, for the cluster's own tokens

	// For an external token: its key and the start of its validity.
	external *keyset.Key
	begins   time.Time
}

// digest is a prefix of a token's SHA-256. Colliding with one of a million cached tokens takes
// 2^140 attempts, more than forging the signature.
type digest [20]byte

func digestOf(token string) digest {
	sum := sha256.Sum256([]byte(token))
	return digest(sum[:len(digest{})])
}

// cache holds verified tokens by digest, in two generations: when the young one is full, the old
// one is dropped. A hit moves nothing and costs one lookup. A token takes about 90 bytes without
// pointers. A plain map of claims took 260, and its small long-lived strings pinned the pages
// around them.
type cache struct {
	// immutable
	half int

	mu         sync.Mutex
	young, old *generation
	signers    []signer // few: the keys that are in use
}

// signer is the key that checked a token.
type signer struct {
	own      string
	external *keyset.Key
}

// signersMax bounds signers; reaching it clears the cache. Keys rotate hourly at most.
const signersMax = 1 << 10

// cacheRecord is the pointer-free form of verified.
type cacheRecord struct {
	sum     digest
	device  uint32
	expires packedTime
	since   packedTime // an external token's start of validity, or else Claims.Linked; one field saves a tenth of the memory
	signer  uint16
	size    uint8 // of the user's id; one longer than inlineUser is in generation.long
	user    [inlineUser]byte
}

const inlineUser = 37

// packedTime holds Unix seconds above nanoBits of nanoseconds. 0 is the zero time. Times after the
// year 2514 are clamped.
type packedTime uint64

const nanoBits, maxPackedSeconds = 30, 1<<34 - 1

func packTime(t time.Time) packedTime {
	if t.Unix() < 0 {
		return 0
	}
	return packedTime(min(t.Unix(), maxPackedSeconds))<<nanoBits | packedTime(t.Nanosecond())
}

func (m packedTime) time() time.Time {
	if m == 0 {
		return time.Time{}
	}
	return time.Unix(int64(m>>nanoBits), int64(m&(1<<nanoBits-1)))
}

type generation struct {
	records slab.Slab[cacheRecord]
	index   *slab.Index
	long    slab.Slab[[limits.UserID]byte]
}

func newGeneration() *generation {
	g := &generation{records: slab.Of(&slab.Source[cacheRecord]{})}
	g.index = slab.NewIndex(func(n uint32) uint32 { return g.records.At(n).sum.hash() })
	return g
}

func (d digest) hash() uint32 { return binary.LittleEndian.Uint32(d[:]) }

func newCache(size int) *cache {
	return &cache{half: max(1, size/2), young: newGeneration(), old: newGeneration()}
}

func (c *cache) get(sum digest) (verified, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range []*generation{c.young, c.old} {
		if n := g.find(sum); n != 0 {
			r := g.records.At(n)
			by := c.signers[r.signer]
			v := verified{claims: Claims{User: g.userOf(r), Device: r.device, Expires: r.expires.time()}, key: by.own, external: by.external}
			if v.external != nil {
				v.begins = r.since.time()
			} else {
				v.claims.Linked = uint64(r.since)
			}
			return v, true
		}
	}
	return verified{}, false
}

func (c *cache) put(sum digest, v verified) {
	c.mu.Lock()
	defer c.mu.Unlock()
	by := slices.Index(c.signers, signer{v.key, v.external})
	switch {
	case by >= 0:
	case len(c.signers) == signersMax:
		c.young, c.old, c.signers = newGeneration(), newGeneration(), nil
		fallthrough
	default:
		by = len(c.signers)
		c.signers = append(c.signers, signer{v.key, v.external})
	}
	c.young.drop(sum)
	if c.young.records.Len() >= c.half {
		c.old, c.young = c.young, newGeneration()
	}
	since := packedTime(v.claims.Linked)
	if v.external != nil {
		since = packTime(v.begins)
	}
	c.young.add(cacheRecord{
		sum: sum, device: v.claims.Device, signer: uint16(by),
		expires: packTime(v.claims.Expires), since: since,
	}, v.claims.User)
}

func (c *cache) drop(sum digest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young.drop(sum)
	c.old.drop(sum)
}

func (c *cache) len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.young.records.Len() + c.old.records.Len()
}

func (g *generation) find(sum digest) uint32 {
	return g.index.Find(sum.hash(), func(n uint32) bool { return g.records.At(n).sum == sum })
}

// add stores a record. user must be at most limits.UserID bytes long.
func (g *generation) add(r cacheRecord, user string) {
	r.size = uint8(len(user))
	if len(user) > inlineUser {
		at, id := g.long.Take()
		copy(id[:], user)
		binary.LittleEndian.PutUint32(r.user[:], at)
	} else {
		copy(r.user[:], user)
	}
	n, slot := g.records.Take()
	*slot = r
	g.index.Add(n)
}

func (g *generation) drop(sum digest) {
	n := g.find(sum)
	if n == 0 {
		return
	}
	if r := g.records.At(n); r.size > inlineUser {
		g.long.Give(binary.LittleEndian.Uint32(r.user[:]))
	}
	g.index.Remove(n)
	g.records.Give(n)
}

func (g *generation) userOf(r *cacheRecord) string {
	if r.size <= inlineUser {
		return string(r.user[:r.size])
	}
	return string(g.long.At(binary.LittleEndian.Uint32(r.user[:]))[:r.size])
}
