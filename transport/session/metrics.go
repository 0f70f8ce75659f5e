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
		Sessions:       prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "sessions", Help: "Sessions, including those that are not attached yet."}),
		Hibernated:     prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "sessions_asleep", Help: "Idle sessions that are hibernated as a compact record."}),
		FramesIn:       counter("frames_in_total", "Frames read from clients."),
		FramesOut:      counter("frames_out_total", "Frames written to clients."),
		Sends:          counter("sends_total", "Sends passed to an actor, or refused for overload."),
		Sents:          counter("sents_total", "Sends answered with sent."),
		Retries:        counter("sends_retried_total", "Attempts at sends that had to wait for a change of leader."),
		FailedSends:    counter("sends_failed_total", "WebSocket sends answered with unavailable or internal, or left unanswered by a close with 1013."),
		Delivers:       counter("delivers_total", "Messages written to devices."),
		GroupSends:     counter("group_sends_total", "Sends passed to a group's actor. They count in rookery_sends_total too."),
		GroupDelivers:  counter("group_delivers_total", "Group messages written to devices. They count in rookery_delivers_total too."),
		Posts:          counter("channel_posts_total", "Channel posts written to sessions. They do not count in rookery_delivers_total."),
		Subscriptions:  prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "channel_subscriptions", Help: "Subscriptions of sessions to channels."}),
		Feeds:          prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Name: "channel_feeds", Help: "Channels that this node follows for its sessions."}),
		Gaps:           counter("stream_gaps_total", "Pushed entries that did not follow the last one written."),
		Lags:           counter("stream_lags_total", "Times that delivery to a session paused because the client was not reading."),
		Overdue:        counter("sends_overdue_total", "Connections closed because a hello or a send got no answer in time."),
		Throttled:      counter("session_rests_total", "Times that reading from a session paused because its cost budget was overdrawn."),
		DroppedEvents:  counter("unsaid_total", "Typing notices and signals dropped because the device's write queue was long."),
		RejectedHellos: counter("hellos_turned_away_total", "Hellos refused because their device exceeded rate-hello."),
		Detached:       counter("sessions_adrift_total", "Times that a session had to attach again, for example after a change of leader."),
		Resumed:        counter("sessions_resumed_total", "Times that a session attached again successfully."),
		RejectedInputs: counter("untaken_total", "Inputs without a response, such as acks and typing, that could not be passed to an actor."),
		SentSeconds:    histogram("send_to_sent_seconds", "From a send being read to its sent being written."),
		DeliverSeconds: histogram("send_to_deliver_seconds", "From acceptance to the deliver being written to a connected device."),
		MailboxDepth: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "rookery", Name: "mailbox_depth", Help: "Entries that waited in the mailbox for a device that attached.",
			Buckets: append([]float64{0}, prometheus.ExponentialBuckets(1, 4, 8)...),
		}),
		AbandonedAcks: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "rookery", Name: "cursors_given_up_total", Help: "Final acks of ended sessions that were abandoned before they were known to be durable."}, []string{"reason"}),
		Faults: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "rookery", Name: "faults_total", Help: "Errors sent to clients, by code."}, []string{"code"}),
	}
	register(m.Subscriptions, m.Feeds, m.Sessions, m.Hibernated, m.Faults, m.AbandonedAcks, m.MailboxDepth)
	return m
}
