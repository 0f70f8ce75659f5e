package target

import (
	"context"
	"fmt"
	"net/http"
)

// Group is a group that was created.
type Group struct {
	ID          string `json:"group"`
	MemberCount int    `json:"memberCount"`
	Order       uint64 `json:"order,string"`
}

// CreateGroup creates a group by REST, as the device with the token. It fails unless all the
// other members were added.
func (n *Node) CreateGroup(ctx context.Context, token string, members []string) (g Group, err error) {
	client := NewAdmin(n.Address)
	client.token = token
	defer client.http.CloseIdleConnections()
	if err := client.do(ctx, http.MethodPost, "/v1/groups", map[string]any{"name": "bench", "members": members}, &g); err != nil {
		return g, err
	}
	if g.MemberCount != len(members)+1 {
		return g, fmt.Errorf("target: group %s has %d members instead of %d", g.ID, g.MemberCount, len(members)+1)
	}
	return g, nil
}
