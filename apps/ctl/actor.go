package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// actor runs `actor` with the words that follow it.
func (c *call) actor(ctx context.Context, words []string) error {
	switch {
	case len(words) == 1 && words[0] == "top":
		return c.actorTop(ctx)
	case len(words) == 2 && words[0] == "show":
		return c.actorShow(ctx, words[1])
	}
	return fmt.Errorf("%w: use actor top or actor show ID", ErrUsage)
}

// idSegment writes an id for a path. The prefix keeps "." and ".." from being resolved.
func idSegment(id string) string {
	return "user:" + url.PathEscape(strings.TrimPrefix(plaintext.Trim(id), "user:"))
}

func (c *call) actorTop(ctx context.Context) error {
	query := url.Values{"for": {cmp.Or(c.period, limits.TopDefault).String()}}
	if c.limited {
		query.Set("limit", strconv.Itoa(c.limit))
	}
	var top observe.Top
	if err := c.ask(ctx, http.MethodGet, "/v1/actors:top?"+query.Encode(), &top); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(top)
	}

	fmt.Fprintf(c.out, "Actor activity over %g s, sorted by event loop time.\n", top.Seconds)
	c.printLoads("", top.Nodes, func(observe.Load) string { return "" })
	c.printLoads("SHARD\t", top.Shards, func(l observe.Load) string { return fmt.Sprintf("%d\t", l.Shard) })
	c.printLoads("ACTOR\tKIND\tSHARD\t", top.Actors, func(l observe.Load) string {
		return fmt.Sprintf("%s\t%s\t%d\t", shown(l.Actor), l.Kind, l.Shard)
	})
	if len(top.Senders) > 0 {
		table(c.out, func(w io.Writer) {
			fmt.Fprintln(w, "\nSENDER\tSENDS")
			for _, s := range top.Senders {
				fmt.Fprintf(w, "%s\t%d\n", shown(s.User), s.Sends)
			}
		})
	}

	if top.Partial {
		fmt.Fprintf(c.out, "\nA node counted only its first %d actors or senders; use a shorter --for.\n", limits.TopActors)
	}
	c.printUnanswered(top.Unanswered)
	return nil
}

// printLoads prints a table that begins with the given columns.
func (c *call) printLoads(columns string, loads []observe.Load, cells func(observe.Load) string) {
	if len(loads) == 0 {
		return
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintf(w, "\n%sNODE\tSTEPS\tLOOP TIME\tBYTES WRITTEN\tREFUSALS\n", columns)
		for _, l := range loads {
			fmt.Fprintf(w, "%s%d\t%d\t%.2f ms\t%d\t%d\n", cells(l), l.Node, l.Steps, l.LoopTime.Seconds()*1000, l.Bytes, l.Refusals)
		}
	})
}

func (c *call) printUnanswered(failures []observe.Failure) {
	for _, f := range failures {
		fmt.Fprintf(c.out, "\nNode %d did not answer, so its actors are missing: %s\n", f.Node, shown(f.Error))
	}
}

func (c *call) actorShow(ctx context.Context, id string) error {
	var d observe.Details
	if err := c.ask(ctx, http.MethodGet, "/v1/actors/"+idSegment(id), &d); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(d)
	}

	table(c.out, func(w io.Writer) {
		fmt.Fprintf(w, "Actor:\t%s (%s)\n", shown(d.Actor.Actor), d.Kind)
		fmt.Fprintf(w, "Shard:\t%d, led by node %d\n", d.Shard, d.Node)
		fmt.Fprintf(w, "State:\t%s\n", d.State)
		fmt.Fprintf(w, "Sessions:\t%s\n", sessionsText(d.Sessions))
		fmt.Fprintf(w, "Waiting inputs:\t%d\n", d.Inputs)
		fmt.Fprintf(w, "Entries:\t%s\n", sizeText(d.Entries))
		fmt.Fprintf(w, "All rows:\t%s\n", sizeText(d.Size))
		printFault(w, d.Actor)
	})
	c.printBranches(d.Branches)
	c.printUnanswered(d.Unanswered)
	return nil
}

func (c *call) printBranches(branches []observe.Actor) {
	if len(branches) == 0 {
		return
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "\nBRANCH IN SHARD\tNODE\tSTATE\tWAITING INPUTS\tENTRIES")
		for _, b := range branches {
			fmt.Fprintf(w, "%d\t%d\t%s\t%d\t%s\n", b.Shard, b.Node, b.State, b.Inputs, sizeText(b.Entries))
		}
		for _, b := range branches {
			if b.LastFault != nil || b.ReadError != "" {
				fmt.Fprintf(w, "\nThe branch in shard %d is %s.\n", b.Shard, b.State)
				printFault(w, b)
			}
		}
	})
}

func printFault(w io.Writer, a observe.Actor) {
	if a.ReadError != "" {
		fmt.Fprintf(w, "Read error:\t%s\n", shown(a.ReadError))
	}
	f := a.LastFault
	if f == nil {
		fmt.Fprintln(w, "Last fault:\tnone under this leader")
		return
	}

	fmt.Fprintf(w, "Last fault:\t%s  %s\n", f.At.Format(time.RFC3339), shown(f.Cause))
	if a.State == observe.Quarantined {
		fmt.Fprintf(w, "Quarantine:\tsince %s, next attempt at %s\n", f.Since.Format(time.RFC3339), f.RetryAt.Format(time.RFC3339))
		fmt.Fprintf(w, "Parked steps:\t%d\n", f.Parked)
	}
}

func sessionsText(sessions []observe.Session) string {
	var list []string
	for _, s := range sessions {
		list = append(list, fmt.Sprintf("%s on node %d", s.Transport, s.Node))
	}
	return cmp.Or(strings.Join(list, ", "), "none")
}

func sizeText(s observe.Size) string {
	text := fmt.Sprintf("%d (%d bytes)", s.Rows, s.Bytes)
	if s.More {
		return "more than " + text
	}
	return text
}
