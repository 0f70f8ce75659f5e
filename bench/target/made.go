package target

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// Made lists the users and groups that the bench has created. A nil *Made keeps nothing.
type Made struct {
	mu            sync.Mutex
	Users, Groups []string
}

func (m *Made) addUsers(names ...string) {
	if m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.Users = append(m.Users, names...)
	}
}

func (m *Made) addGroup(id string) {
	if m != nil && id != "" {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.Groups = append(m.Groups, id)
	}
}

// Remember adds all users and groups that are created from now on to m.
func (n *Node) Remember(m *Made) { n.made = m }

// Delete deletes the groups and users of m, with their uploads. It uses any node that answers.
func (n *Node) Delete(ctx context.Context, m *Made) error {
	admin := n.bestAdmin(ctx)
	remove := func(path string) error {
		if err := admin.do(ctx, http.MethodDelete, path, nil, nil); statusOf(err) != http.StatusNotFound {
			return err
		}
		return nil
	}

	if err := Concurrently(ctx, len(m.Groups), func(i int) error { return remove("/v1/groups/" + url.PathEscape(m.Groups[i])) }); err != nil {
		return err
	}
	return Concurrently(ctx, len(m.Users), func(i int) error { return remove("/v1/users/" + url.PathEscape(m.Users[i]) + "?media=true") })
}

// readyWithin is how long a node that hangs can delay the choice of another.
const readyWithin = 5 * time.Second

// bestAdmin returns the admin client of a node that is ready, or else of one that answers.
func (n *Node) bestAdmin(ctx context.Context) *Admin {
	best := n.Admin
	for _, node := range append([]*Node{n}, n.Others...) {
		asking, cancel := context.WithTimeout(ctx, readyWithin)
		err := node.Ready(asking)
		cancel()
		if err == nil {
			return node.Admin
		}
		if statusOf(err) != 0 {
			best = node.Admin
		}
	}
	return best
}
