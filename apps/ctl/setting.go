package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/admin"
)

const settingsPath = "/v1/settings"

// setting runs `setting` with the words that follow it.
func (c *call) setting(ctx context.Context, words []string) error {
	switch named := len(words) > 1 && strings.Trim(plaintext.Trim(words[1]), "./") != ""; {
	case len(words) == 1 && words[0] == "list":
		return c.listSettings(ctx)
	case named && len(words) > 2 && words[0] == "set": // a list or "30 days" may come in several words
		return c.changeSetting(ctx, http.MethodPut, words[1], map[string]string{"value": strings.Join(words[2:], " ")})
	case named && len(words) == 2 && words[0] == "unset":
		return c.changeSetting(ctx, http.MethodDelete, words[1], nil)
	default:
		return fmt.Errorf("%w: use setting list, setting set NAME VALUE or setting unset NAME", ErrUsage)
	}
}

func (c *call) listSettings(ctx context.Context) error {
	var list admin.SettingList
	if err := c.ask(ctx, http.MethodGet, settingsPath, &list); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(list)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "SETTING\tFROM\tCHANGES\tVALUE")
		for _, s := range changedFirst(list.Settings) {
			changes := "at restart"
			if s.Live {
				changes = "live"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Name, source(s), changes, shown(s.Value))
		}
	})
	for _, s := range list.Settings {
		if s.Problem != "" {
			fmt.Fprintf(c.out, "WARNING: this node cannot apply the cluster's %s (%s).\n", s.Name, s.Problem)
		}
	}
	return nil
}

// changedFirst moves the settings that differ from their defaults to the top.
func changedFirst(all []admin.Setting) []admin.Setting {
	defaults := map[string]string{}
	for _, s := range settings.Settings() {
		defaults[s.Name] = s.Default()
	}

	var changed, others []admin.Setting
	for _, s := range all {
		if s.Source != "default" && s.Value != defaults[s.Name] {
			changed = append(changed, s)
		} else {
			others = append(others, s)
		}
	}
	return append(changed, others...)
}

func source(s admin.Setting) string {
	if s.Origin == "" {
		return s.Source
	}
	return s.Source + " (" + s.Origin + ")"
}

func (c *call) changeSetting(ctx context.Context, method, name string, body any) error {
	var s admin.SettingChange
	if err := c.sendConfirmed(ctx, method, settingsPath+"/"+url.PathEscape(plaintext.Trim(name)), body, &s); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(s)
	}
	switch name = s.Name; {
	case method == http.MethodPut:
		fmt.Fprintf(c.out, "%s is %q for the whole cluster.\n", name, s.Value)
	case s.Source == "cluster" && s.Origin == "":
		fmt.Fprintf(c.out, "%s stays %q, and nothing is deleted. The data nodes' own values can now raise it.\n", name, s.Value)
	case s.Origin != "":
		fmt.Fprintf(c.out, "On this node, %s is %q, from the %s.\n", name, s.Value, source(s.Setting))
	default:
		fmt.Fprintf(c.out, "%s has no value for the whole cluster. On this node, it is %q (%s).\n", name, s.Value, s.Source)
	}
	for _, warning := range s.Warnings {
		fmt.Fprintln(c.out, "WARNING:", warning)
	}
	for _, number := range s.Pending {
		fmt.Fprintf(c.out, "Node %d has not confirmed the change. The node will apply the change when it reconnects to the cluster.\n", number)
	}
	return nil
}

// sendConfirmed is send for a change that the node may refuse until it is confirmed.
func (c *call) sendConfirmed(ctx context.Context, method, path string, in, answer any) error {
	if !c.yes {
		err := c.send(ctx, method, path, in, answer)
		r, ok := errors.AsType[*responseError](err)
		if !ok || r.status != http.StatusPreconditionRequired || c.terminal == nil {
			return err
		}
		cost, _, _ := strings.Cut(r.message, ";") // the rest is for scripts
		if fmt.Fprintf(c.prompt, "WARNING: %s.\nContinue? [y/N] ", cost); !c.agrees(ctx) {
			return errors.New("nothing was changed")
		}
	}
	return c.send(ctx, method, path+"?yes=true", in, answer)
}
