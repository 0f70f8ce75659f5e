package target

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

// Made lists the users and groups that the bench has created. A nil *Made keeps nothing.
type Made struct {
	mu            sync.Mutex
	Users, Groups []string
	ownerTokens   []string // one for each of Groups
}

func (m *Made) addUsers(names ...string) {
	if m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.Users = append(m.Users, names...)
	}
}

func (m *Made) addGroup(id, ownerToken string) {
	if m != nil && id != "" {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.Groups = append(m.Groups, id)
		m.ownerTokens = append(m.ownerTokens, ownerToken)
	}
}

// Remember adds all users and groups that are created from now on to m.
func (n *Node) Remember(m *Made) { n.made = m }

const (
	// dropUsersMax fit into the 8 MiB that a server takes. Each call is one entry of the audit log.
	dropUsersMax = 200_000
	dropTimeout  = time.Hour
)

// DeleteGroups has the owners delete the groups of m, which takes no entry of the audit log.
func (n *Node) DeleteGroups(ctx context.Context, m *Made) error {
	if err := n.as("").readySoon(ctx); errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return Concurrently(ctx, len(m.Groups), func(i int) error {
		return n.as(m.ownerTokens[i]).remove(ctx, "/v1/groups/"+url.PathEscape(m.Groups[i]))
	})
}

// DeleteUsers deletes the users of m, with their uploads. It uses any node that answers.
func (n *Node) DeleteUsers(ctx context.Context, m *Made) error {
	for users := range slices.Chunk(m.Users, dropUsersMax) {
		err := retry(ctx, func() error {
			admin, err := n.bestAdmin(ctx)
			if err != nil {
				return err
			}
			patient := *admin
			patient.http = &http.Client{Transport: patient.http.Transport, Timeout: dropTimeout}
			return patient.do(ctx, http.MethodPost, "/v1/bench-users:drop", map[string]any{"users": users}, nil)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// remove deletes what is at a path, unless it has gone.
func (a *Admin) remove(ctx context.Context, path string) error {
	if err := a.do(ctx, http.MethodDelete, path, nil, nil); statusOf(err) != http.StatusNotFound {
		return err
	}
	return nil
}

// readySoon is Ready for a node that may hang.
func (a *Admin) readySoon(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return a.Ready(ctx)
}

// bestAdmin returns the admin client of a node that is ready, or else of one that answers.
func (n *Node) bestAdmin(ctx context.Context) (best *Admin, err error) {
	for _, node := range n.All() {
		if err = node.readySoon(ctx); err == nil {
			return node.Admin, nil
		}
		if statusOf(err) != 0 {
			best = node.Admin
		}
	}
	if best == nil {
		return nil, err
	}
	return best, nil
}
