package plan

import (
	"encoding/json"
	"math"
	"os"
	"testing"
)

type publishedResult struct {
	benchResult
	Phases []struct{ Messages, LogBytes float64 }
}

func published(t *testing.T, name string) (r publishedResult) {
	t.Helper()
	text, err := os.ReadFile("../../bench/results/" + name + ".json")
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestBuiltInCostsAreThePublishedResults(t *testing.T) {
	expect := func(name string, builtIn, result float64) {
		t.Helper()
		if builtIn != math.Round(result) {
			t.Errorf("%s: costs.go has %g, but bench/results has %.0f", name, builtIn, result)
		}
	}

	for name, d := range map[string]delivery{"plan": builtIn().delivery, "phones": measured["phones"].one, "phones-3-nodes": measured["phones"].three} {
		r := published(t, name)
		expect("CPU of "+name, d.cpuMicros, r.Mixed.DeliveryMicros)
		expect("writes of "+name, d.writtenBytes, r.BytesWrittenPerDelivery)
	}
	for name, d := range map[string]delivery{"pairs": measured["pairs"].one, "pairs-3-nodes": measured["pairs"].three} {
		r := published(t, name)
		expect("CPU of "+name, d.cpuMicros, r.ServerCPUPerMillion)
		expect("writes of "+name, d.writtenBytes, r.BytesWrittenPerMessage)
	}

	peak := published(t, "plan")
	expect("emptyNodeBytes", emptyNodeBytes, peak.EmptyAnonymousBytes/replicas)
	expect("trafficMemoryBytes", trafficMemoryBytes, peak.trafficBytes())

	smaller := published(t, "plan-half").Costs
	expect("visitMicros", visitMicros, smaller.VisitMicros)

	expect("processHeartbeatMicros", processHeartbeatMicros, published(t, "browsers-tls").Browsers.HeartbeatMicros)
	expect("processSessionBytes", processSessionBytes, published(t, "browsers-tls").Browsers.MostBytesPerSession)
	expect("kernelSessionBytes", kernelSessionBytes, published(t, "idle-tls").KernelBytesPerSession)

	const payloadBytes = 100
	waiting := published(t, "waiting")
	stored := waiting.Phases[0]
	expect("waitingRowBytes", waitingRowBytes, stored.LogBytes/stored.Messages-payloadBytes)
	expect("waitingMemoryBytes", waitingMemoryBytes, waiting.WaitingBytesPerMessage)
}

// The costs of a delivery and its memory come from the larger run alone.
func TestBuiltInCostsPredictARunOfHalfTheSize(t *testing.T) {
	half, c := published(t, "plan-half"), builtIn()
	c.cachedBytes = half.RowCacheBytes / replicas / half.Sessions // its users have no earlier messages
	l := load{users: half.Sessions, online: 1, peak: half.DeliveriesPerSecond, memory: 1 << 40}
	for name, ratio := range map[string]float64{
		"CPU":    c.cores(l) / (half.Mixed.DeliveryMicros * half.DeliveriesPerSecond / 1e6),
		"memory": c.memory(l) / half.MaxAnonymousBytes,
	} {
		t.Logf("%s: the prediction is %.2f times the measurement", name, ratio)
		if math.Abs(ratio-1) > 1.0/3 {
			t.Errorf("the prediction of %s is off by more than a third", name)
		}
	}
}

// The users of peak have chatted, so their rows fill the caches. Its measurement also has what the setup has left.
func TestBuiltInCostsPredictTheMemoryOfPeak(t *testing.T) {
	const online = 0.75 // of its users with chats
	peak := published(t, "peak-3-nodes")
	l := load{users: peak.Sessions / online, online: online, peak: peak.DeliveriesPerSecond, memory: 1 << 40}
	ratio := builtIn().memory(l) / peak.MaxAnonymousBytes
	t.Logf("the prediction is %.2f times the measurement", ratio)
	if math.Abs(ratio-1) > 0.5 {
		t.Error("the prediction is off by more than half")
	}
}
