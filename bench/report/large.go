package report

// Store is what the large scenario measures at one size. Figures of traffic are medians of the phases
// without an erasure pass, unless their name begins with Pass.
type Store struct {
	Size       string  `json:"size,omitempty"` // as requested
	TableBytes float64 `json:"tableBytes"`     // the store's real size after the first pass

	MessageMicros      float64 `json:"messageMicros"`      // server CPU per accepted message
	DeliveryMicros     float64 `json:"deliveryMicros"`     // server CPU per delivery
	AnonymousBytes     float64 `json:"anonymousBytes"`     // peak of resident memory without mapped files
	FillAnonymousBytes float64 `json:"fillAnonymousBytes"` // the same during the fill
	RestartSeconds     float64 `json:"restartSeconds"`     // from start to ready, the median of three starts

	// Of the pass that erases 1,000 messages.
	PassBytes      float64 `json:"passBytes"`                // as the kernel counts them for the process, which may be 2 MiB for one page
	PassDiskBytes  float64 `json:"passDiskBytes,omitempty"`  // as the device does
	PassTableBytes float64 `json:"passTableBytes,omitempty"` // as the node does
	PassCPUSeconds float64 `json:"passCpuSeconds"`

	DeliverP99Ms float64 `json:"deliverP99Ms"`
	PassP99Ms    float64 `json:"passP99Ms"`    // of deliveries during a pass
	PassP99Ratio float64 `json:"passP99Ratio"` // PassP99Ms over DeliverP99Ms
}

// storePrefix and the size begin the name of a Store's figure.
const storePrefix = "store"

func (s *Store) figures() []place {
	figure := func(name string, at *float64, unit string) place { return place{Figure{name, *at, unit, Lower}, at} }
	return []place{
		figure("tableBytes", &s.TableBytes, "B"),
		figure("messageMicros", &s.MessageMicros, "µs"),
		figure("deliveryMicros", &s.DeliveryMicros, "µs"),
		figure("anonymousBytes", &s.AnonymousBytes, "B"),
		figure("fillAnonymousBytes", &s.FillAnonymousBytes, "B"),
		figure("passBytes", &s.PassBytes, "B"),
		figure("passDiskBytes", &s.PassDiskBytes, "B"),
		figure("passTableBytes", &s.PassTableBytes, "B"),
		figure("passCpuSeconds", &s.PassCPUSeconds, "s"),
		figure("restartSeconds", &s.RestartSeconds, "s"),
		figure("deliverP99Ms", &s.DeliverP99Ms, "ms"),
		figure("passP99Ms", &s.PassP99Ms, "ms"),
		figure("passP99Ratio", &s.PassP99Ratio, "times"),
	}
}

// Summarize sets the figures that come from the phases without an erasure pass, from the one during
// a pass, and from the seconds that the restarts took.
func (s *Store) Summarize(without []Phase, during Phase, restarts []float64) {
	var message, delivery, p99 []float64
	for _, p := range without {
		message, delivery, p99 = append(message, p.ServerCPUPerMillion), append(delivery, p.DeliveryMicros()), append(p99, p.Chat().DeliverP99Ms)
		s.AnonymousBytes = max(s.AnonymousBytes, float64(p.MaxAnonymousBytes))
	}
	s.MessageMicros, s.DeliveryMicros, s.DeliverP99Ms = middle(message), middle(delivery), middle(p99)
	s.RestartSeconds, s.PassP99Ms = middle(restarts), during.Chat().DeliverP99Ms
	if s.DeliverP99Ms > 0 {
		s.PassP99Ratio = s.PassP99Ms / s.DeliverP99Ms
	}
}

// Over divides each figure by that of another store. A figure that the other lacks is left out.
func (s *Store) Over(other *Store) (ratios Store) {
	above, below := s.figures(), other.figures()
	for i, f := range ratios.figures() {
		if below[i].Value > 0 {
			*f.at = above[i].Value / below[i].Value
		}
	}
	return ratios
}
