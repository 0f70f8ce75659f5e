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

	for name, d := range map[string]delivery{"peak-3-nodes": builtIn().delivery, "phones": measured["phones"].one, "phones-3-nodes": measured["phones"].three} {
		r := published(t, name)
		expect("CPU of "+name, d.cpuMicros, r.Mixed.DeliveryMicros)
		expect("writes of "+name, d.writtenBytes, r.BytesWrittenPerDelivery)
	}
	for name, d := range map[string]delivery{"pairs": measured["pairs"].one, "pairs-3-nodes": measured["pairs"].three} {
		r := published(t, name)
		expect("CPU of "+name, d.cpuMicros, r.ServerCPUPerMillion)
		expect("writes of "+name, d.writtenBytes, r.BytesWrittenPerMessage)
	}

	peak := published(t, "peak-3-nodes")
	expect("emptyNodeBytes", emptyNodeBytes, peak.EmptyAnonymousBytes/replicas)
	expect("trafficMemoryBytes", trafficMemoryBytes, peak.trafficBytes())

	idle := published(t, "idle-tls")
	expect("processSessionBytes", processSessionBytes, idle.BytesPerSession)
	expect("kernelSessionBytes", kernelSessionBytes, idle.KernelBytesPerSession)

	const payloadBytes = 100
	waiting := published(t, "waiting")
	stored := waiting.Phases[0]
	expect("waitingRowBytes", waitingRowBytes, stored.LogBytes/stored.Messages-payloadBytes)
	expect("waitingMemoryBytes", waitingMemoryBytes, waiting.WaitingBytesPerMessage)
}
