package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/ident"
)

// deleteGroup runs `rookery ctl group delete`.
func (c *call) deleteGroup(ctx context.Context, id string) error {
	if err := ident.CheckGroup(id); err != nil {
		return fmt.Errorf("%w: the group id %w", ErrUsage, err)
	}
	if c.terminal != nil && !c.yes {
		fmt.Fprintf(c.prompt, "This permanently deletes %s and its history, for all its members.\nDelete %s? [y/N] ", id, id)
		if !c.agrees(ctx) {
			return errors.New("nothing was deleted")
		}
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
