package keyset

import "github.com/prometheus/client_golang/prometheus"

// Metrics of this package.
type Metrics struct {
	reads   *prometheus.CounterVec
	keys    prometheus.Gauge
	read    prometheus.Gauge
	unknown prometheus.Counter
}

// NewMetrics makes the metrics and registers them, unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		reads: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_issuer_keys_reads_total", Help: "Reloads of the issuer's key set, by result: ok, failed or unusable."}, []string{"result"}),
		keys: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rookery_issuer_keys", Help: "Usable keys in the issuer's key set."}),
		read: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rookery_issuer_keys_read_timestamp_seconds", Help: "Time when the issuer's key set was last loaded; 0 if it has never been loaded."}),
		unknown: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rookery_issuer_keys_unknown_total", Help: "Lookups of key ids that are not in the issuer's key set."}),
	}
	if reg != nil {
		reg.MustRegister(m.reads, m.keys, m.read, m.unknown)
	}
	return m
}
