package load

import (
	"errors"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/load/ledger"
)

// Setup describes an engine's users and flows. It is sent once.
type Setup struct {
	// Targets are where devices connect. They take them in turn, and try another after a failure.
	Targets []endpoint.Endpoint `json:"targets"`
	// Run and FirstFlow make ids: flow i of this engine is FirstFlow+i.
	Run       ledger.Run `json:"run"`
	FirstFlow uint32     `json:"firstFlow"`
	Users     []User     `json:"users"`
	Flows     []Flow     `json:"flows"`
	// Payload is the size of each message in bytes, at least 16. If PayloadMax is higher, sizes are uniformly distributed up to
	// PayloadMax.
	Payload    int `json:"payload"`
	PayloadMax int `json:"payloadMax,omitempty"`
	// Sources are the local addresses of the connections. If Sources is empty, connections to loopback use addresses
	// from Subnet.
	Sources []netip.Addr `json:"sources,omitempty"`
	// Subnet is the second byte of the source addresses, 127.Subnet.x.y. No two
	// engines share one.
	Subnet byte   `json:"subnet"`
	Seed   uint64 `json:"seed"`
	// AckDelay is how long an ack may wait to be batched; see deferAck. AckEach acks every message
	// at once.
	AckDelay time.Duration `json:"ackDelay"`
	AckEach  bool          `json:"ackEach"`
	// ReadAfter, if set, makes recipients read every second message that long after it arrives.
	// They leave out the first Unread messages of each flow.
	ReadAfter time.Duration `json:"readAfter,omitempty"`
	Unread    uint64        `json:"unread,omitempty"`
	// IdleAfter, if set, is the silence after which a delivery counts in Status.Woke.
	IdleAfter time.Duration `json:"idleAfter,omitempty"`
	// Offline are users who fetch their messages later, or at visits; none if it is empty. They follow
	// the connected users. What waits for them is left out of the latencies.
	Offline Span `json:"offline,omitzero"`
	// LeadersChange allows a first attempt that is answered as a duplicate, because the
	// server repeats sends for a new leader.
	LeadersChange bool `json:"leadersChange,omitempty"`
	// Network is the directory of simulated sockets. If it is set, all devices except the probes use them.
	Network string `json:"network,omitempty"`
	// Browsers makes the devices send a ping frame at each heartbeat, as the TypeScript SDK does.
	Browsers bool `json:"browsers,omitempty"`
	// Token, if set, replaces the tokens in Users. Only an engine of this process can have it.
	Token func(user int) (string, error) `json:"-"`
	// Probes are devices that only ping, in turn, one every ProbeEvery.
	Probes     []Device      `json:"probes,omitempty"`
	ProbeEvery time.Duration `json:"probeEvery,omitempty"`
}

// User with its devices, in the order of their numbers.
type User struct {
	Name    string   `json:"name"`
	Devices []Device `json:"devices"`
}

// Device of a user.
type Device struct {
	Number uint32 `json:"number"`
	Token  string `json:"token"`
	// Refresh, if set, renews the token when it has expired.
	Refresh string `json:"refresh,omitempty"`
}

// Flow is what one device sends to one user; both are indices into Users and
// their Devices.
//
// If Members is set, To is a group: a User with the group's id and no devices. The other members
// are those Listed, or else the Members users after the sender, with one device each. Created is the
// group's order before the first message. If Channel is set too, the group is a channel, and each
// member subscribes whenever it connects.
type Flow struct {
	User    int    `json:"user"`
	Device  int    `json:"device"`
	To      int    `json:"to"`
	Members int    `json:"members,omitempty"`
	Listed  []int  `json:"listed,omitempty"`
	Created uint64 `json:"created,omitempty"`
	Channel bool   `json:"channel,omitempty"`
}

// Span of users, from inclusive, to exclusive; all of them if To is 0.
type Span struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// Connect brings devices of a span of users up. It is over when Status says
// that as many are live as are wanted.
type Connect struct {
	Span
	// AtOnce bounds the handshakes under way.
	AtOnce int `json:"atOnce"`
}

// Drive makes the flows send, until Halt.
type Drive struct {
	// Window keeps that many sends of each flow unanswered: a closed loop.
	Window int `json:"window,omitempty"`
	// UntilReceipt keeps a send in the window until its receipt arrives.
	UntilReceipt bool `json:"untilReceipt,omitempty"`
	// Limit is how many each flow sends; 0 sets none.
	Limit int `json:"limit,omitempty"`
	// Rate a second over all flows of the engine: an open loop.
	Rate float64 `json:"rate,omitempty"`
	// Parts, if set, divide Rate. Each message then goes to a random flow of its part, not to each in turn.
	Parts []Part `json:"parts,omitempty"`
	// ToOffline sends only in the direct chats whose recipient is offline. NoPush asks for no notification.
	ToOffline bool `json:"toOffline,omitempty"`
	NoPush    bool `json:"noPush,omitempty"`
	// Visits is how many offline phones connect each second, fetch what waits, and leave after Stay.
	Visits float64 `json:"visits,omitempty"`
	// Heartbeats is how many WebSocket pings the connected devices send each second.
	Heartbeats float64 `json:"heartbeats,omitempty"`
	// From and To bound the flows that send; all if To is 0.
	From int `json:"from,omitempty"`
	To   int `json:"to,omitempty"`
}

// Part is a span of flows, and their messages a second.
type Part struct {
	Span
	Rate float64 `json:"rate"`
}

// Cut closes the connections of a span of users at once.
type Cut struct {
	Span
	// Crashed closes only those to the target of Order.ExpectCrash, and their devices return. It does
	// the kernel's work for simulated sockets, which outlive their process.
	Crashed bool `json:"crashed,omitempty"`
}

// OpenChat makes a user's first device watch the presence of another user, also after a reconnect.
type OpenChat struct {
	User int `json:"user"`
	With int `json:"with"`
}

// Order is a command to an engine. Exactly one field is set.
type Order struct {
	Setup     *Setup     `json:"setup,omitempty"`
	Connect   *Connect   `json:"connect,omitempty"`
	Drive     *Drive     `json:"drive,omitempty"`
	Cut       *Cut       `json:"cut,omitempty"`
	OpenChats []OpenChat `json:"openChats,omitempty"`
	// ExpectCrash names the target that is about to be killed. Until EndCrash, its connections do not count as lost.
	ExpectCrash *int `json:"expectCrash,omitempty"`
	// EndCrash asks for the CrashReport.
	EndCrash bool `json:"endCrash,omitempty"`
	// Mark begins what is measured: latencies of what is to be sent from now on
	// are kept, those from before are forgotten.
	Mark bool `json:"mark,omitempty"`
	// Warmed asks for the histograms of a warm-up that began at Mark. What is still open counts in the next Report.
	Warmed bool `json:"warmed,omitempty"`
	// Halt ends sending.
	Halt bool `json:"halt,omitempty"`
	// Pushed is a user whom a notification has reached. The reply is empty.
	Pushed *int `json:"pushed,omitempty"`
	// Recent asks for the latencies of the deliveries since it was last asked for.
	Recent bool `json:"recent,omitempty"`
	// Report asks for the histograms. What is still open counts with its wait so far.
	Report bool `json:"report,omitempty"`
	// Status asks for nothing but the status, which every order answers with.
	Status bool `json:"status,omitempty"`
	// Yield permanently moves the worker's process to idle priority. Only workers in their own
	// process support it; see Serve.
	Yield bool `json:"yield,omitempty"`
	// Stop ends the engine.
	Stop bool `json:"stop,omitempty"`
}

// Reply answers an order.
type Reply struct {
	Error  string             `json:"error,omitempty"`
	Status Status             `json:"status"`
	Report *Report            `json:"report,omitempty"`
	Recent *latency.Histogram `json:"recent,omitempty"`
	Crash  *CrashReport       `json:"crash,omitempty"`
}

func (r Reply) err() error {
	if r.Error == "" {
		return nil
	}
	return errors.New(r.Error)
}

// Status is an engine's progress. Times are Unix nanoseconds.
type Status struct {
	Now     int64 `json:"now"`
	Wanted  int   `json:"wanted"` // devices that are to be connected
	Live    int   `json:"live"`   // that are, and drained
	Dials   int   `json:"dials"`
	Lost    int   `json:"lost"`    // connections that ended unexpectedly
	Retries int   `json:"retries"` // connections that had to be tried again
	// FirstDial and LastDrained are of the newest Connect.
	FirstDial   int64 `json:"firstDial"`
	LastDrained int64 `json:"lastDrained"`

	// Driven is when the newest drive began; LastAnswered and LastDelivered when
	// the last answer and the last message came.
	Driven        int64 `json:"driven"`
	LastAnswered  int64 `json:"lastAnswered"`
	LastDelivered int64 `json:"lastDelivered"`

	Open       int           `json:"open"` // messages that still expect an event
	LastEvent  int64         `json:"lastEvent"`
	Tally      ledger.Tally  `json:"tally"`
	Errors     uint64        `json:"errors"`     // error frames for sends
	Woke       uint64        `json:"woke"`       // deliveries to a device that was idle for Setup.IdleAfter
	Acks       uint64        `json:"acks"`       // frames sent
	Frames     uint64        `json:"frames"`     // received
	Idle       time.Duration `json:"idle"`       // waited for something to do, since the start
	Run        time.Duration `json:"run"`        // since the start
	CPU        time.Duration `json:"cpu"`        // of the engine's process
	Heap       uint64        `json:"heap"`       // of the engine's process, bytes
	Visits     uint64        `json:"visits"`     // that were drained
	Heartbeats uint64        `json:"heartbeats"` // of Drive.Heartbeats and Setup.Browsers, that were answered
	Presences  uint64        `json:"presences"`  // frames received
	SentAway   uint64        `json:"sentAway"`   // connections that ended after a goAway
	Renewals   uint64        `json:"renewals"`   // of tokens
	// Failure is why the latest attempt to connect has failed. Fatal is why a device has given up.
	Failure string `json:"failure,omitempty"`
	Fatal   string `json:"fatal,omitempty"`
	// SendsPerSecond is the rate that welcome.limits states; 0 before a welcome.
	SendsPerSecond float64 `json:"sendsPerSecond"`
	// Problems are the first few things that went wrong, in words.
	Problems []string `json:"problems,omitempty"`
	// Losses are why the first few connections were lost.
	Losses []string `json:"losses,omitempty"`
}

// Report is what was measured since Mark.
type Report struct {
	Sent      *latency.Histogram `json:"sent"`      // intended to sent
	Delivered *latency.Histogram `json:"delivered"` // intended to deliver at each device
	Last      *latency.Histogram `json:"last"`      // intended to deliver at the last member of a group
	Receipted *latency.Histogram `json:"receipted"` // intended to the receipt that covers it
	Attempt   *latency.Histogram `json:"attempt"`   // the last writing to sent, where a message was refused before
	Late      *latency.Histogram `json:"late"`      // intended to written: the generator's own fault
	PingLate  *latency.Histogram `json:"pingLate"`  // the same of pings, which are there also in a closed loop
	Hello     *latency.Histogram `json:"hello"`     // hello to drained, all connections since the last Connect
	Visit     *latency.Histogram `json:"visit"`     // the time at which a visit was to dial, to drained
	Ping      *latency.Histogram `json:"ping"`      // intended ping to pong
	Codes     map[string]uint64  `json:"codes"`     // error frames by code and reason
	Tally     ledger.Tally       `json:"tally"`     // audited
}
