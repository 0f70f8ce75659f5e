package ctl

import (
	"context"
	"fmt"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/ident"
)

// deleteGroup runs `rookery ctl group delete`.
func (c *call) deleteGroup(ctx context.Context, id string) error {
	if err := ident.CheckGroup(id); err != nil {
		return fmt.Errorf("%w: the group id %w", ErrUsage, err)
	}
	if err := c.confirm(ctx, "permanently deletes "+id+" and its history, for all its members", "Delete "+id+"?"); err != nil {
		return err
	}

	if err := c.send(ctx, http.MethodDelete, "/v1/groups/"+id, nil, nil); err != nil {
		return err
	}

	if c.json {
		return c.print(map[string]string{"group": id, "done": "delete"})
	}
	fmt.Fprintf(c.out, "group %s was deleted\n", id)
	return nil
}
