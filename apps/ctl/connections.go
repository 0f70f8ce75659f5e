package ctl

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// userCloses is the number of recently closed connections that `user show` prints.
const userCloses = 10

// addConnectionFlags adds the flags that only `connections` has. Each flag becomes the query parameter of the same name.
func (c *call) addConnectionFlags(f *flag.FlagSet) {
	c.connectionQuery = url.Values{}
	set := func(name string) func(string) error {
		return func(value string) error { c.connectionQuery.Add(name, plaintext.Trim(value)); return nil }
	}
	for _, name := range []string{"address", "node", "by"} {
		f.Func(name, "", set(name))
	}
	f.BoolFunc("closed", "", set("closed"))
}

func (c *call) connections(ctx context.Context) error {
	values := c.connectionQuery
	values.Set("limit", strconv.Itoa(c.limit))
	if c.about != nil {
		values.Set("user", plaintext.Trim(*c.about))
	}
	query, err := observe.ParseConnectionQuery(values.Encode())
	if err != nil {
		return fmt.Errorf("%w: --%w", ErrUsage, err)
	}

	var found observe.Connections
	if err := c.ask(ctx, http.MethodGet, "/v1/connections?"+values.Encode(), &found); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(found)
	}
	c.printConnections(query, found)
	return nil
}

// closesOf returns a user's most recently closed connections.
func (c *call) closesOf(ctx context.Context, user string) (found observe.Connections, _ error) {
	query := observe.ConnectionQuery{User: user, Closed: true, Limit: userCloses}
	err := c.ask(ctx, http.MethodGet, "/v1/connections?"+query.Encode(), &found)
	return found, err
}

func (c *call) printConnections(query observe.ConnectionQuery, found observe.Connections) {
	what, printed := "Open connections", len(found.Connections)
	if query.Closed {
		what = "Recent closes"
	}
	for _, count := range found.Counts {
		printed += count.Connections
	}
	fmt.Fprintf(c.out, "%s: %d", what, found.Total)
	if printed < found.Total {
		fmt.Fprintf(c.out, ", of which %d are shown", printed)
	}
	fmt.Fprintln(c.out)

	table(c.out, func(w io.Writer) {
		switch {
		case len(found.Counts) > 0:
			fmt.Fprintf(w, "\n%s\tCONNECTIONS\n", strings.ToUpper(query.By))
			for _, count := range found.Counts {
				fmt.Fprintf(w, "%s\t%d\n", cell(count.Value), count.Connections)
			}
		case printed > 0 && query.Closed:
			fmt.Fprintf(w, "\nCLOSED\t%s\tCODE\tREASON\n", connectionColumns)
			for _, conn := range found.Connections {
				fmt.Fprintf(w, "%s\t%s\t%d\t%s\n", conn.ClosedAt.Format(time.RFC3339), connectionCells(conn), conn.Code, shown(conn.Reason))
			}
		case printed > 0:
			fmt.Fprintf(w, "\n%s\tUNSENT BYTES\n", connectionColumns)
			for _, conn := range found.Connections {
				fmt.Fprintf(w, "%s\t%d\n", connectionCells(conn), conn.UnsentBytes)
			}
		}
	})

	if found.Undercount > 0 {
		fmt.Fprintf(c.out, "\nThe nodes left out their smallest counts, so a sum can be too low by up to %d.\n", found.Undercount)
	}
	for _, f := range found.Unanswered {
		fmt.Fprintf(c.out, "\nNode %d did not answer, so its connections are missing: %s\n", f.Node, shown(f.Error))
	}
}

const connectionColumns = "USER\tDEVICE\tNODE\tADDRESS\tCLIENT\tTRANSPORT\tAGE"

func connectionCells(c observe.Connection) string {
	var device, address string
	if c.User != "" {
		device = strconv.Itoa(int(c.Device))
	}
	if c.Address.IsValid() {
		address = c.Address.String()
	}
	age := time.Duration(c.AgeSeconds) * time.Second
	return fmt.Sprintf("%s\t%s\t%d\t%s\t%s\t%s\t%v", cell(c.User), cell(device), c.Node, cell(address), cell(c.Client), c.Transport, age)
}

func cell(text string) string { return cmp.Or(shown(text), "-") }
