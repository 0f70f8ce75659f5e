package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/transport/directory"
)

// userChange is a command of `rookery ctl user` that changes an account.
type userChange struct{ method, path, result string }

func userChanges() map[string]userChange {
	return map[string]userChange{
		"password": {http.MethodPut, "/password", "has a new password; its devices stay linked"},
		"unlink":   {http.MethodDelete, "/devices/", "no longer has device "},
		"ban":      {http.MethodPut, "/ban", "is banned"},
		"unban":    {http.MethodDelete, "/ban", "is not banned"},
		"delete":   {http.MethodDelete, "", "was deleted"},
	}
}

// user runs `rookery ctl user`. Its errors repeat no argument, which might be a password.
func (c *call) user(ctx context.Context, words []string) error {
	if len(words) == 0 {
		return fmt.Errorf("%w: user needs a command\n\n%s", ErrUsage, Usage)
	}
	verb, args := words[0], words[1:]
	change, changes := userChanges()[verb]
	switch {
	case verb == "list" && len(args) == 0:
		return c.listUsers(ctx)
	case verb == "list":
		return fmt.Errorf("%w: user list takes no arguments", ErrUsage)
	case verb != "show" && verb != "purge" && !changes:
		return fmt.Errorf("%w: unknown command %q\n\n%s", ErrUsage, "user "+verb, Usage)
	case verb == "password" && len(args) > 1:
		return fmt.Errorf("%w: other users can read a command line; give the password on standard input or with --password-file", ErrUsage)
	case verb == "unlink" && len(args) != 2:
		return fmt.Errorf("%w: user unlink needs a user id and a device number", ErrUsage)
	case verb != "unlink" && len(args) != 1:
		return fmt.Errorf("%w: user %s needs one user id", ErrUsage, verb)
	}
	id := args[0]
	if err := ident.CheckUser(id); err != nil {
		return fmt.Errorf("%w: the user id %w", ErrUsage, err)
	}
	path := "/v1/users/user:" + id // the prefix keeps the ids "." and ".." from being resolved
	var body any
	switch verb {
	case "show":
		return c.showUser(ctx, path)
	case "ban":
		if c.until != nil {
			return c.banUntil(ctx, id, path)
		}
	case "purge":
		return c.purgeUser(ctx, id, path+"/purge")
	case "unlink":
		if n, err := strconv.ParseUint(args[1], 10, 32); err != nil || n == 0 {
			return fmt.Errorf("%w: the device must be a number from `rookery ctl user show`", ErrUsage)
		}
		change.path, change.result = change.path+args[1], change.result+args[1]
		if err := c.confirm(ctx, "logs out device "+args[1]+" of "+id+", which then erases its chats and keys", "Unlink it?"); err != nil {
			return err
		}
	case "delete":
		if err := c.confirm(ctx, "permanently deletes "+id+", whose devices then erase their chats and keys", "Delete "+id+"?"); err != nil {
			return err
		}
	case "password":
		password, err := c.newPassword(ctx, id)
		if err != nil {
			return err
		}
		body = map[string]string{"new": password}
	}
	if c.media {
		change.path, change.result, c.http.Timeout = "?media=true", "was deleted, with its uploads", c.wait
	}
	if err := c.send(ctx, change.method, path+change.path, body, nil); err != nil {
		return err
	}
	if c.media {
		defer c.showWhatStays(ctx)
	}
	if c.json {
		return c.print(map[string]string{"user": id, "done": verb})
	}
	fmt.Fprintf(c.out, "user %s %s\n", id, change.result)
	return nil
}

func (c *call) listUsers(ctx context.Context) error {
	users := []directory.User{}
	for page := (directory.UserPage{}); !page.End; {
		path := fmt.Sprintf("/v1/users?limit=%d&after=%s", directory.UserPageMax, url.QueryEscape(page.Next))
		if err := c.send(ctx, http.MethodGet, path, nil, &page); err != nil {
			return err
		}
		users = append(users, page.Users...)
	}
	slices.SortFunc(users, func(a, b directory.User) int {
		return cmp.Or(strings.Compare(ident.FoldUser(a.User), ident.FoldUser(b.User)), strings.Compare(a.User, b.User))
	})
	if c.json {
		return c.printEscaped(map[string]any{"users": users})
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "USER\tCREATED\tBANNED\tNAME")
		for _, u := range users {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", u.User, u.CreatedAt.Format(time.RFC3339), banOf(u), shown(u.Name))
		}
	})
	return nil
}

// shownUser is the output of `user show --json`.
type shownUser struct {
	directory.UserDetails
	RecentCloses      *observe.Connections `json:"recentCloses,omitempty"`
	RecentClosesError string               `json:"recentClosesError,omitempty"`
}

func (c *call) showUser(ctx context.Context, path string) error {
	var u directory.UserDetails
	if err := c.send(ctx, http.MethodGet, path, nil, &u); err != nil {
		return err
	}
	closes, closesErr := c.closesOf(ctx, u.User.User) // the account is shown even if this call fails
	if c.json {
		all := shownUser{UserDetails: u, RecentCloses: &closes}
		if closesErr != nil {
			all.RecentCloses, all.RecentClosesError = nil, closesErr.Error()
		}
		return c.printEscaped(all)
	}

	c.printUser(u)
	fmt.Fprintln(c.out)
	if closesErr != nil {
		fmt.Fprintf(c.out, "Recent closes are not available: %s\n", shown(closesErr.Error()))
		return nil
	}
	c.printConnections(observe.ConnectionQuery{Closed: true}, closes)
	return nil
}

func (c *call) printUser(u directory.UserDetails) {
	table(c.out, func(w io.Writer) {
		fmt.Fprintf(w, "user\t%s\nname\t%s\ncreated\t%s\nbanned\t%s\npassword\t%s\n",
			u.User.User, shown(u.Name), u.CreatedAt.Format(time.RFC3339), banOf(u.User), yes(u.HasPassword))
		fmt.Fprintf(w, "mailbox\t%d entries, %d bytes\ngroups\t%d\nblocks\t%d\n", u.MailboxEntries, u.MailboxBytes, u.Groups, u.Blocks)
	})
	if len(u.Devices) == 0 {
		fmt.Fprintln(c.out, "\nNo device is linked.")
		return
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "\nDEVICE\tLINKED\tLAST SEEN\tWAITING\tNAME")
		for _, d := range u.Devices {
			seen := d.LastSeen.Format(time.RFC3339)
			if d.Online {
				seen = "online"
			}
			fmt.Fprintf(w, "%d\t%s\t%s\t%d\t%s\n", d.Device, d.LinkedAt.Format(time.RFC3339), seen, d.Waiting, shown(d.Name))
		}
	})
}

// shown quotes a user's text if it has characters that a terminal would act on or hide.
func shown(text string) string {
	if quoted := strconv.QuoteToGraphic(text); len(quoted) != len(text)+2 {
		return quoted
	}
	return text
}

// printEscaped is print for users' text. encoding/json leaves C1 controls and
// bidirectional overrides as they are.
func (c *call) printEscaped(v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("ctl: %w", err)
	}
	var out strings.Builder
	for _, r := range string(data) {
		if r == '\n' || strconv.IsGraphic(r) {
			out.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	_, err = fmt.Fprintln(c.out, out.String())
	return err
}
