package target

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// Admin talks to a node's admin address.
type Admin struct {
	base  string
	token string // sent as the bearer token, if set
	http  *http.Client
	made  *Made // nil unless the users are to be deleted
}

const callTimeout = 2 * time.Minute

// NewAdmin takes host:port, or the path of a socket file.
func NewAdmin(address string) *Admin {
	t := &http.Transport{MaxIdleConnsPerHost: callsAtOnce, DisableCompression: true} // compression would cost the node that is being timed
	a := &Admin{base: "http://" + address, http: &http.Client{Transport: t, Timeout: callTimeout}}
	if strings.ContainsRune(address, '/') {
		a.base = "http://admin"
		t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "unix", address)
		}
	}
	return a
}

// openAdmin is NewAdmin for an address that may want a token or TLS.
func openAdmin(access adminkey.Access) *Admin {
	a := NewAdmin(strings.TrimPrefix(access.Address, "http://"))
	if a.token = access.Token; access.TLS != nil {
		a.base = "https" + strings.TrimPrefix(a.base, "http")
		a.http.Transport.(*http.Transport).TLSClientConfig = access.TLS
	}
	return a
}

// About is a node's description of itself.
type About struct {
	Node            string          `json:"node"`
	Version         string          `json:"version"`
	Go              string          `json:"go"`
	PID             int             `json:"pid"`
	Data            string          `json:"data"`
	Listen          string          `json:"listen"`
	Registration    string          `json:"registration"`
	CheckpointEvery string          `json:"checkpointEvery"`
	Connections     int             `json:"connections"` // the node's connection limit
	ShardLoops      int             `json:"shardLoops"`
	Rates           map[string]Rate `json:"rates"`
}

// Rate is a limit in force.
type Rate struct {
	PerSecond float64 `json:"perSecond"`
	Burst     float64 `json:"burst"`
}

// StatusError is a response that refuses a call.
type StatusError struct {
	Status int
	text   string
}

func (e *StatusError) Error() string { return "target: " + e.text }

// statusOf returns the status that has refused a call, or 0.
func statusOf(err error) int {
	if refusal, ok := errors.AsType[*StatusError](err); ok {
		return refusal.Status
	}
	return 0
}

// printable keeps a response from controlling the terminal.
func printable(body []byte) string {
	return strings.Join(strings.FieldsFunc(string(body), func(r rune) bool { return !unicode.IsPrint(r) }), " ")
}

func (a *Admin) do(ctx context.Context, method, path string, body, into any) error {
	var r io.Reader
	if body != nil {
		data, err := json.Marshal(body)
		if err != nil {
			return fmt.Errorf("target: %s: %w", path, err)
		}
		r = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, method, a.base+path, r)
	if err != nil {
		return fmt.Errorf("target: %s: %w", path, err)
	}
	if a.token != "" {
		req.Header.Set("Authorization", "Bearer "+a.token)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := a.http.Do(req)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("target: %s: %w", path, err)
	}
	if resp.StatusCode >= 300 {
		return &StatusError{resp.StatusCode, fmt.Sprintf("%s %s: %d %.300s", method, path, resp.StatusCode, printable(data))}
	}
	if header, ok := into.(*http.Header); ok {
		*header = resp.Header
		return nil
	}
	if raw, ok := into.(*[]byte); ok {
		*raw = data
		return nil
	}
	if into == nil {
		return nil
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("target: %s: %w", path, err)
	}
	return nil
}

// About the node.
func (a *Admin) About(ctx context.Context) (about About, err error) {
	err = a.do(ctx, http.MethodGet, "/v1/about", nil, &about)
	return about, err
}

// ClockSkew returns a lower bound for the difference between the node's clock and this machine's. The result is
// accurate to half a second.
func (a *Admin) ClockSkew(ctx context.Context) (time.Duration, error) {
	var header http.Header
	asked := time.Now()
	if err := a.do(ctx, http.MethodGet, "/v1/about", nil, &header); err != nil {
		return 0, err
	}
	theirs, err := http.ParseTime(header.Get("Date"))
	if err != nil {
		return 0, fmt.Errorf("target: the node's time: %w", err)
	}
	theirs = theirs.Add(time.Second / 2) // the Date header is rounded down to a whole second
	return max(0, asked.Sub(theirs), time.Until(theirs)), nil
}

// Ready reports whether the node serves; the error says why not.
func (a *Admin) Ready(ctx context.Context) error {
	return a.do(ctx, http.MethodGet, "/readyz", nil, nil)
}

// Collections are what a node's collector has done since its start.
type Collections struct {
	Count int `json:"count"`
	// Pauses are of the last 256, the newest at (Count-1)%256: how long each had
	// the program stopped, all its stops together.
	Pauses []time.Duration `json:"pausesNs"`
}

// Longest returns the longest pause since an earlier sample. Only the last 256 pauses are known.
func (c Collections) Longest(since Collections) time.Duration {
	longest := time.Duration(0)
	for i := max(since.Count, c.Count-len(c.Pauses)); i < c.Count; i++ {
		longest = max(longest, c.Pauses[i%len(c.Pauses)])
	}
	return longest
}

// Collect forces a garbage collection in the node.
func (a *Admin) Collect(ctx context.Context) (c Collections, err error) {
	err = a.do(ctx, http.MethodPost, "/debug/gc", nil, &c)
	return c, err
}

// Profile returns the node's CPU profile of the time that follows, in whole seconds from 1 to 60.
func (a *Admin) Profile(ctx context.Context, during time.Duration) (data []byte, err error) {
	err = a.do(ctx, http.MethodGet, fmt.Sprintf("/debug/pprof/profile?seconds=%d", min(max(int(during.Seconds()), 1), 60)), nil, &data)
	return data, err
}

// User that was made.
type User struct {
	Name    string
	Devices []Device
}

// Device of it.
type Device struct {
	Number  uint32
	Token   string
	Refresh string
}

// bulkMost is how many users one request creates, which is the node's limit.
const bulkMost = 1000

// bulkAtOnce is how many such requests run concurrently. A node handles each request's users in
// parts, and waits for its disk in between.
const bulkAtOnce = 4

// MakeUsers makes n users called prefix and a number, with some devices each.
func (a *Admin) MakeUsers(ctx context.Context, prefix string, n, devices int, progress func(made int)) ([]User, error) {
	return a.makeUsers(ctx, func(i int) string { return prefix + strconv.Itoa(i) }, n, devices, progress)
}

// MakeNamedUsers makes n users with one device each.
func (a *Admin) MakeNamedUsers(ctx context.Context, name func(i int) string, n int) ([]User, error) {
	return a.makeUsers(ctx, name, n, 1, func(int) {})
}

func (a *Admin) makeUsers(ctx context.Context, name func(int) string, n, devices int, progress func(made int)) ([]User, error) {
	users := make([]User, n)
	errs := make([]error, (n+bulkMost-1)/bulkMost)
	places := make(chan struct{}, bulkAtOnce)
	var (
		running sync.WaitGroup
		mu      sync.Mutex
		made    int
	)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for k := range errs {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			from, to := k*bulkMost, min(n, (k+1)*bulkMost)
			if errs[k] = a.makeSome(ctx, name, from, users[from:to], devices); errs[k] != nil {
				cancel() // the others'
				return
			}
			mu.Lock()
			defer mu.Unlock()
			made += to - from
			progress(made)
		})
	}
	running.Wait()
	for _, err := range errs {
		if err != nil && !errors.Is(err, context.Canceled) {
			return nil, err
		}
	}
	return users, errors.Join(errs...)
}

// A node that creates a million users may refuse some until it has checkpointed. Retry those.
const (
	bulkTries = 60
	bulkPause = 500 * time.Millisecond
)

// makeSome makes the users from one number on.
func (a *Admin) makeSome(ctx context.Context, name func(int) string, from int, users []User, devices int) error {
	wanted := make([]int, len(users)) // into users
	for i := range users {
		wanted[i] = i
	}
	for try := range bulkTries {
		names := make([]string, len(wanted))
		for k, i := range wanted {
			names[k] = name(from + i)
			if try > 0 { // a refused request may still have created the user
				names[k] += fmt.Sprintf("-%d", try)
			}
		}
		made, err := a.askFor(ctx, names, devices)
		if err != nil {
			return err
		}
		refused := wanted[:0]
		for k, i := range wanted {
			if made[k] == nil {
				refused = append(refused, i)
				continue
			}
			users[i] = *made[k]
		}
		if wanted = refused; len(wanted) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(bulkPause):
		}
	}
	return fmt.Errorf("target: the node is unavailable: %d users could not be created in %d attempts", len(wanted), bulkTries)
}

// askFor creates users in one request. A user is nil if the node was unavailable for it.
func (a *Admin) askFor(ctx context.Context, names []string, devices int) ([]*User, error) {
	type want struct {
		User    string `json:"user"`
		Devices int    `json:"devices"`
	}
	var ask struct {
		Users []want `json:"users"`
	}
	for _, name := range names {
		ask.Users = append(ask.Users, want{name, devices})
	}
	var made struct {
		Users []struct {
			User    string
			Devices []struct {
				Device       uint32
				Token        string
				RefreshToken string
			}
			Error *struct{ Code, Message string }
		}
	}
	if ctx.Err() != nil { // these users are not asked for, and so need no deleting
		return nil, ctx.Err()
	}
	if err := a.do(ctx, http.MethodPost, "/v1/users:bulk", ask, &made); err != nil {
		if !isRefusal(err) { // some may exist now
			a.made.addUsers(names...)
		}
		return nil, err
	}
	for _, u := range made.Users {
		if u.Error == nil || u.Error.Code == "unavailable" || len(u.Devices) > 0 {
			a.made.addUsers(u.User)
		}
	}
	if len(made.Users) != len(names) {
		return nil, fmt.Errorf("target: %d users were requested, but %d were created", len(names), len(made.Users))
	}
	users := make([]*User, len(names))
	for i, u := range made.Users {
		switch {
		case u.Error != nil && u.Error.Code == "unavailable":
			continue
		case u.Error != nil:
			return nil, fmt.Errorf("target: create user %s: %s: %s", u.User, u.Error.Code, u.Error.Message)
		}
		users[i] = &User{Name: u.User}
		for _, d := range u.Devices {
			users[i].Devices = append(users[i].Devices, Device{d.Device, d.Token, d.RefreshToken})
		}
	}
	return users, nil
}

// Metrics of a node: every series by its name with labels, as it is written,
// and the sum of all series of a name by the name alone.
type Metrics map[string]float64

// Metrics reads them all.
func (a *Admin) Metrics(ctx context.Context) (Metrics, error) {
	var text []byte
	if err := a.do(ctx, http.MethodGet, "/metrics", nil, &text); err != nil {
		return nil, err
	}
	return ParseMetrics(bytes.NewReader(text))
}

// ParseMetrics reads Prometheus' text format, as far as a node writes it.
func ParseMetrics(r io.Reader) (Metrics, error) {
	m := Metrics{}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		if line == "" || line[0] == '#' {
			continue
		}
		at := strings.LastIndexByte(line, ' ')
		if at < 0 {
			continue
		}
		v, err := strconv.ParseFloat(line[at+1:], 64)
		if err != nil {
			return nil, fmt.Errorf("target: metrics: %.80q: %w", line, err)
		}
		series := line[:at]
		m[series] += v
		if name, _, labelled := strings.Cut(series, "{"); labelled {
			m[name] += v
		}
	}
	return m, lines.Err()
}
