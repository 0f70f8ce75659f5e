// Package people decides who talks to whom in the phones scenario, for Rookery and for the servers
// that it is compared with. Users are numbered from 0, the connected ones first. The package is pure.
package people

import (
	"math"
	"math/rand/v2"
	"slices"
)

// Contacts is how many contacts each user has.
const Contacts = 12

// Population is the users of a run. Those from Connected up to All are offline.
type Population struct {
	Connected, All int
	seed           uint64
}

// New adds to the connected users until the share offline of all users is offline.
func New(connected int, offline float64, seed uint64) Population {
	return Population{Connected: connected, All: int(math.Round(float64(connected) / (1 - offline))), seed: seed}
}

// Chat is a connected user who sends, and the users who receive.
type Chat struct {
	From int
	To   []int
}

func (p Population) shuffled(stream int) []int {
	return rand.New(rand.NewPCG(p.seed, uint64(stream))).Perm(p.All)
}

// Direct returns a chat from each connected user to each of its contacts, who are its neighbours
// on a ring. Chats that are close in the result share users.
func (p Population) Direct() (chats []Chat) {
	ring := p.shuffled(0)
	for i, from := range ring {
		for d := -Contacts / 2; d <= Contacts/2 && from < p.Connected; d++ {
			if d != 0 {
				chats = append(chats, Chat{from, []int{ring[(i+d+p.All)%p.All]}})
			}
		}
	}
	return chats
}

// Groups divides the users into groups of a size, with one sender each. It leaves out the users
// who do not fill a group, and a group in which nobody is connected.
func (p Population) Groups(size int) (chats []Chat) {
	for members := range slices.Chunk(p.shuffled(size), size) {
		from := slices.IndexFunc(members, func(u int) bool { return u < p.Connected })
		if len(members) == size && from >= 0 {
			members[0], members[from] = members[from], members[0]
			chats = append(chats, Chat{members[0], members[1:]})
		}
	}
	return chats
}

// Reach returns the mean number of connected users that a message in one of the chats reaches.
func (p Population) Reach(chats []Chat) float64 {
	n := 0
	for _, c := range chats {
		for _, to := range c.To {
			if to < p.Connected {
				n++
			}
		}
	}
	return float64(n) / float64(len(chats))
}

// IsRead reports whether the recipients read a chat's message, which is so for every second one.
func IsRead(chat int, number uint64) bool { return (uint64(chat)+number)%2 == 0 }
