package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
)

// SlowedMost is how much slower an attack may make the others.
const SlowedMost = 1.2

// Attack is the effect of one attack on other clients.
type Attack struct {
	Name string `json:"name"`
	// Time from send to deliver, between connected users.
	P50  Slowed `json:"p50"`
	Mean Slowed `json:"mean"`
	P99  Slowed `json:"p99"`
	// Time from dial to welcome, for clients that connect during the attack.
	WelcomeP50 Slowed `json:"welcomeP50"`
	// Time to register, if the attack makes the node hash passwords.
	RegisterP50 Slowed `json:"registerP50,omitzero"`
	// ShutOut counts the connections and registrations, out of Came, that were not served in time
	// during the attack.
	ShutOut int `json:"shutOut"`
	Came    int `json:"came"`
	// Score summarizes the last round's attack and the node's responses.
	Score string `json:"score"`
}

// Slowed compares a latency under an attack with the same under the control, round by round. The
// two phases of a round run back to back, so they share the machine's conditions.
type Slowed struct {
	// Factor is the median of the rounds' factors; 0 if nothing could be compared.
	Factor float64 `json:"factor"`
	// The true median is above Low, and below High, each with a confidence of at least 95 %. Both
	// are 0 with fewer than 5 rounds.
	Low  float64 `json:"low"`
	High float64 `json:"high"`
	// Pooled is the factor between all samples of attack and control. One stall can dominate it,
	// but it alone shows effects that occur in few rounds.
	Pooled float64 `json:"pooled"`
	// WithMs and ControlMs are medians of the rounds.
	WithMs    float64 `json:"withMs"`
	ControlMs float64 `json:"controlMs"`
}

// SlowedBy compares the rounds' latencies, in milliseconds. If a round timed nothing (0), there is
// no result. The caller sets Pooled.
func SlowedBy(with, control []float64) Slowed {
	if len(with) == 0 || slices.Contains(with, 0) || slices.Contains(control, 0) {
		return Slowed{}
	}
	factors := make([]float64, len(with))
	for i := range factors {
		factors[i] = with[i] / control[i]
	}
	slices.Sort(factors)
	s := Slowed{Factor: middle(factors), WithMs: middle(with), ControlMs: middle(control)}
	if k := certainRank(len(factors)); k > 0 {
		s.Low, s.High = factors[k-1], factors[len(factors)-k]
	}
	return s
}

func middle(values []float64) float64 {
	v := slices.Sorted(slices.Values(values))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// certainRank is the highest k for which the k-th least of n values is below the median of
// their distribution, whichever that is, 95 times of 100: each is as often as a coin shows heads
// (Le Boudec, Performance Evaluation of Computer and Communication Systems, theorem 2.1).
func certainRank(n int) (k int) {
	logExactly := -float64(n) * math.Ln2 // k heads
	for atMost := math.Exp(logExactly); atMost <= 0.05; atMost += math.Exp(logExactly) {
		logExactly += math.Log(float64(n-k) / float64(k+1))
		k++
	}
	return k
}

// Verdict is "within" or "BEYOND" SlowedMost, or "open" where chance may have made it either.
func (s Slowed) Verdict() string {
	switch {
	case s.High > 0 && s.High <= SlowedMost:
		return "within"
	case s.Low > SlowedMost:
		return "BEYOND"
	default:
		return "open"
	}
}

// String is factor, bounds and verdict.
func (s Slowed) String() string {
	switch {
	case s.Factor == 0:
		return "nothing to compare"
	case s.High == 0:
		return fmt.Sprintf("x%.2f %s", s.Factor, s.Verdict())
	default:
		return fmt.Sprintf("x%.2f (%.2f to %.2f) %s", s.Factor, s.Low, s.High, s.Verdict())
	}
}

// attackRows are a table of attacks, its head first.
func attackRows(all []Attack) [][]string {
	if len(all) == 0 {
		return nil
	}
	rows := [][]string{{"attack", "what", "slowed, against 20 %", "ms with it", "with the control", "pooled"}}
	for _, a := range all {
		row := func(name, what string, s Slowed) {
			rows = append(rows, []string{name, what, s.String(), Number(s.WithMs), Number(s.ControlMs), fmt.Sprintf("x%.2f", s.Pooled)})
		}
		row(a.Name, "deliver p50", a.P50)
		row("", "deliver mean", a.Mean)
		row("", "deliver p99", a.P99)
		row("", fmt.Sprintf("welcome p50; %d of %d shut out", a.ShutOut, a.Came), a.WelcomeP50)
		if a.RegisterP50.Factor > 0 {
			row("", "register p50", a.RegisterP50)
		}
	}
	return rows
}

func attacks(b *strings.Builder, all []Attack) {
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, row := range attackRows(all) {
		fmt.Fprintln(t, strings.Join(row, "\t"))
	}
	_ = t.Flush() // into a string
}
