package auth

import "github.com/prometheus/client_golang/prometheus"

// Metrics of this package.
type Metrics struct {
	tokens    *prometheus.CounterVec
	issued    prometheus.Counter
	limited   *prometheus.CounterVec
	evicted   *prometheus.CounterVec
	hashing   prometheus.Gauge
	waiting   prometheus.Gauge
	rejected  *prometheus.CounterVec
	offloaded prometheus.Counter
	seconds   prometheus.Histogram

	verified, cached, expired, invalid, undecided prometheus.Counter
}

// NewMetrics makes the metrics and registers them, unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		tokens: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_auth_tokens_verified_total", Help: "Tokens checked, by result."}, []string{"result"}),
		issued: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rookery_auth_tokens_issued_total", Help: "Tokens issued."}),
		limited: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_auth_limited_total", Help: "Requests refused by a rate limit, by limiter."}, []string{"limiter"}),
		evicted: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_auth_limiter_forgotten_total", Help: "Token buckets evicted because a rate limiter's table was full."}, []string{"limiter"}),
		hashing: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rookery_auth_passwords_hashing", Help: "Passwords being hashed now."}),
		waiting: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rookery_auth_passwords_waiting", Help: "Password checks in the queue."}),
		rejected: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_auth_passwords_turned_away_total", Help: "Password checks rejected or abandoned, by reason."}, []string{"reason"}),
		offloaded: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rookery_auth_passwords_aside_total", Help: "Passwords hashed by a low-priority child process."}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "rookery_auth_password_seconds", Help: "Time to hash one password, excluding time in the queue.",
			Buckets: prometheus.ExponentialBuckets(0.005, 2, 10)}),
	}
	m.verified = m.tokens.WithLabelValues("verified")
	m.cached = m.tokens.WithLabelValues("cached")
	m.expired = m.tokens.WithLabelValues("expired")
	m.invalid = m.tokens.WithLabelValues("invalid")
	m.undecided = m.tokens.WithLabelValues("undecided")
	if reg != nil {
		reg.MustRegister(m.tokens, m.issued, m.limited, m.evicted, m.hashing, m.waiting, m.rejected, m.offloaded, m.seconds)
	}
	return m
}
