package observe

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// ErrNoNode means that a query names a node that is not a member.
var ErrNoNode = errors.New("the cluster has no node with this number")

// Connection is a WebSocket or an event stream that is open, or was closed recently.
type Connection struct {
	Node        uint16     `json:"node"`
	User        string     `json:"user,omitempty"` // User and Device are empty if the connection has no valid token
	Device      uint32     `json:"device,omitempty"`
	Address     netip.Addr `json:"address,omitzero"` // absent on a Unix socket
	Client      string     `json:"client,omitempty"` // any text that the client chose
	Transport   string     `json:"transport"`        // websocket or stream
	AgeSeconds  uint32     `json:"ageSeconds"`       // the current age, or the age at the close
	UnsentBytes int        `json:"unsentBytes"`      // queued in the node's memory; 0 after the close

	ClosedAt time.Time `json:"closedAt,omitzero"`
	Code     uint16    `json:"code,omitempty"`
	Reason   string    `json:"reason,omitempty"`
}

// Connections is the response of GET /v1/connections, or one node's part of it.
type Connections struct {
	Total       int          `json:"total"`                // connections that match the query, regardless of its limit
	Connections []Connection `json:"connections,omitzero"` // set if ConnectionQuery.By is empty
	Counts      []Count      `json:"counts,omitzero"`      // set if ConnectionQuery.By is not empty
	// Undercount is the maximum amount by which a count can be too low. Counts can be too low when a node omits its
	// smallest counts from its response.
	Undercount int       `json:"undercount,omitempty"`
	Unanswered []Failure `json:"unanswered"`
}

// Count is the number of connections that have the same value in a column.
type Count struct {
	Value       string `json:"value"`
	Connections int    `json:"connections"`
}

// CompareConnections sorts the most recently closed connection first. It sorts open connections
// by unsent bytes, largest first, and then by age, newest first.
func CompareConnections(a, b Connection) int {
	return cmp.Or(b.ClosedAt.Compare(a.ClosedAt), cmp.Compare(b.UnsentBytes, a.UnsentBytes), cmp.Compare(a.AgeSeconds, b.AgeSeconds))
}

// CompareCounts puts the largest count first.
func CompareCounts(a, b Count) int {
	return cmp.Or(cmp.Compare(b.Connections, a.Connections), cmp.Compare(a.Value, b.Value))
}

// The columns by which connections are counted.
const (
	ByAddress = "address"
	ByClient  = "client"
	ByNode    = "node"
)

// ConnectionQuery selects connections. A zero User, Address or Node matches all.
type ConnectionQuery struct {
	User    string
	Address netip.Addr
	Node    uint16
	Closed  bool   // select recently closed connections instead of open connections
	By      string // a column to count by, or "" for a list
	Limit   int    // maximum number of connections or counts
}

// ParseConnectionQuery reads the parameters of GET /v1/connections. An error begins with the parameter's name.
func ParseConnectionQuery(rawQuery string) (ConnectionQuery, error) {
	q := ConnectionQuery{Limit: limits.ConnectionRowsDefault}
	values, err := url.ParseQuery(rawQuery)
	if err != nil {
		return q, errors.New("query: is not well-formed")
	}
	for name, given := range values {
		if err = q.set(name, given[0]); len(given) > 1 {
			err = errors.New("is given twice")
		}
		if err != nil {
			return q, fmt.Errorf("%.64s: %w", name, err)
		}
	}
	return q, nil
}

func (q *ConnectionQuery) set(name, value string) error {
	switch name {
	case "user":
		q.User = strings.TrimPrefix(strings.ReplaceAll(value, " ", "+"), "user:") // ids contain no spaces, so a space was an unescaped plus sign
		return ident.CheckUser(q.User)
	case "address":
		address, err := netip.ParseAddr(value)
		q.Address = address.Unmap().WithZone("")
		return require(err == nil, "must be an IP address without a port, such as 203.0.113.7")
	case "node":
		node, err := strconv.ParseUint(value, 10, 16)
		q.Node = uint16(node)
		return require(err == nil && node > 0, "must be a node's number, from 1")
	case "closed":
		q.Closed = value == "true"
		return require(q.Closed || value == "false", "must be true or false")
	case "by":
		q.By = value
		return require(slices.Contains([]string{ByAddress, ByClient, ByNode}, value), "must be address, client or node")
	case "limit":
		q.Limit, _ = strconv.Atoi(value) // after a parse error, the value fails the range check below
		return require(q.Limit >= 1 && q.Limit <= limits.ConnectionRows, fmt.Sprintf("must be a number from 1 to %d", limits.ConnectionRows))
	}
	return errors.New("unknown parameter; use user, address, node, closed, by and limit")
}

func require(valid bool, problem string) error {
	if valid {
		return nil
	}
	return errors.New(problem)
}

// Encode returns the query for one node, in the form that ParseConnectionQuery reads. It leaves out Node.
func (q ConnectionQuery) Encode() string {
	values := url.Values{"closed": {strconv.FormatBool(q.Closed)}, "limit": {strconv.Itoa(q.Limit)}}
	if q.User != "" {
		values.Set("user", q.User)
	}
	if q.Address.IsValid() {
		values.Set("address", q.Address.String())
	}
	if q.By != "" {
		values.Set("by", q.By)
	}
	return values.Encode()
}

// Matches reports whether a connection has the query's user and address.
func (q ConnectionQuery) Matches(c *Connection) bool {
	return (q.User == "" || q.User == c.User) && (!q.Address.IsValid() || q.Address == c.Address)
}
