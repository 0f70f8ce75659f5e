package session

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics are the metrics of a Gateway.
type Metrics struct {
	Sessions       prometheus.Gauge
	Hibernated     prometheus.Gauge
	FramesIn       prometheus.Counter
	FramesOut      prometheus.Counter
	Sends          prometheus.Counter
	Sents          prometheus.Counter
	Retries        prometheus.Counter
	FailedSends    prometheus.Counter
	Delivers       prometheus.Counter
	GroupSends     prometheus.Counter // also counted in Sends
	GroupDelivers  prometheus.Counter // also counted in Delivers
	Posts          prometheus.Counter
	Subscriptions  prometheus.Gauge
	Feeds          prometheus.Gauge
	Faults         *prometheus.CounterVec // by code
	Gaps           prometheus.Counter
	Lags           prometheus.Counter
	Overdue        prometheus.Counter
	RejectedInputs prometheus.Counter
	Throttled      prometheus.Counter
	DroppedEvents  prometheus.Counter
	RejectedHellos prometheus.Counter
	Detached       prometheus.Counter
	Resumed        prometheus.Counter
	AbandonedAcks  *prometheus.CounterVec // by reason
	// SentSeconds is from a send being read to its sent being written,
	// DeliverSeconds from its acceptance to its deliver being written live.
	SentSeconds    prometheus.Histogram
	DeliverSeconds prometheus.Histogram
	// MailboxDepth is how many entries waited for a device that attached.
	MailboxDepth prometheus.Histogram
}

// NewMetrics creates the metrics, and registers them unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	register := func(c ...prometheus.Collector) {
		if reg != nil {
			reg.MustRegister(c...)
		}
	}
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Namespace: "rookery", Name: name, Help: help})
		register(c)
		return c
	}
	buckets := append(prometheus.ExponentialBuckets(0.0001, 2, 18), 0.005, 0.01, 0.025, 0.05, 0.1, 0.25) // round bounds for latency objectives
	slices.Sort(buckets)
	histogram := func(name, help string) prometheus.Histogram {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "rookery", Name: name, Help: help, Buckets: buckets,
		})
		register(h)
		return h
	}
	m := &Metrics{
		Sessions:       prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "sessions", Help: "Client sessions, including those that are not yet attached to their user's actor."}),
		Hibernated:     prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "sessions_asleep", Help: "Idle sessions that are hibernated as a compact record."}),
		FramesIn:       counter("frames_in_total", "Frames read from clients."),
		FramesOut:      counter("frames_out_total", "Frames written to clients."),
		Sends:          counter("sends_total", "Sends passed to an actor, or refused for overload."),
		Sents:          counter("sents_total", "Sends acknowledged with a `sent` frame."),
		Retries:        counter("sends_retried_total", "Send attempts that had to wait for a leader change."),
		FailedSends:    counter("sends_failed_total", "WebSocket sends that failed with the error unavailable or internal, or that got no response because the connection was closed with code 1013."),
		Delivers:       counter("delivers_total", "Messages delivered to devices."),
		GroupSends:     counter("group_sends_total", "Sends passed to a group's actor. They are also counted in rookery_sends_total."),
		GroupDelivers:  counter("group_delivers_total", "Group messages delivered to devices. They are also counted in rookery_delivers_total."),
		Posts:          counter("channel_posts_total", "Channel posts delivered to sessions. They are not counted in rookery_delivers_total."),
		Subscriptions:  prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "channel_subscriptions", Help: "Channel subscriptions held by sessions."}),
		Feeds:          prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "channel_feeds", Help: "Channels that this node follows on behalf of its sessions."}),
		Gaps:           counter("stream_gaps_total", "Sequence gaps: times that a session received an entry that did not directly follow the last delivered entry."),
		Lags:           counter("stream_lags_total", "Times that delivery to a session paused because the client was not reading."),
		Overdue:        counter("sends_overdue_total", "Connections closed because a `hello` or a `send` timed out on the server."),
		Throttled:      counter("session_rests_total", "Times that reading from a session was paused because the client had exceeded its input budget (a rate limit on what the client sends)."),
		DroppedEvents:  counter("unsaid_total", "Typing indicators and signals dropped because the device's write queue was too long."),
		RejectedHellos: counter("hellos_turned_away_total", "`hello` frames refused because the device exceeded rate-hello."),
		Detached:       counter("sessions_adrift_total", "Times that a session had to reattach to its user's actor, for example after a leader change."),
		Resumed:        counter("sessions_resumed_total", "Times that a session reattached successfully."),
		RejectedInputs: counter("untaken_total", "Inputs that could not be passed to an actor. Only inputs that need no response are counted, such as acks and typing indicators."),
		SentSeconds:    histogram("send_to_sent_seconds", "Send latency: the time from reading a `send` frame to writing its `sent` frame."),
		DeliverSeconds: histogram("send_to_deliver_seconds", "Delivery latency: the time from accepting a message to writing its `deliver` frame to a connected device."),
		MailboxDepth: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "rookery", Name: "mailbox_depth", Help: "Mailbox entries that were queued for a device when it connected.",
			Buckets: append([]float64{0}, prometheus.ExponentialBuckets(1, 4, 8)...),
		}),
		AbandonedAcks: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "rookery", Name: "cursors_given_up_total", Help: "Times that the node stopped trying to store a closed session's last ack. The ack may not be durable."}, []string{"reason"}),
		Faults: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "rookery", Name: "faults_total", Help: "Errors sent to clients, by code."}, []string{"code"}),
	}
	register(m.Subscriptions, m.Feeds, m.Sessions, m.Hibernated, m.Faults, m.AbandonedAcks, m.MailboxDepth)
	return m
}
