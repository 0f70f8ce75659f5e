package control

import (
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/feature"
)

// A level without a row would make the leader panic when an operator finalizes.
func TestEveryLevelHasAMigration(t *testing.T) {
	for level := feature.Level1; level <= feature.Newest; level++ {
		if migrations[level] == nil {
			t.Errorf("level %d has no row in migrations", level)
		}
	}
}

// savedHistory is a cluster that release 0.8 has run below feature.Oldest, by the steps of history.
type savedHistory struct {
	Level   feature.Level
	Rows    map[string][]byte // by their keys in hexadecimal
	Started map[string]Member
	Starts  int
	Values  map[string]service.Values // what each member obeyed
}

func savedHistories(t *testing.T) (all []savedHistory) {
	file, err := os.Open("testdata/levels-9-to-11.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(text).Decode(&all)
	}
	if err != nil || len(all) == 0 {
		t.Fatalf("%d histories: %v", len(all), err)
	}
	return all
}

// The first leader raises an old cluster unasked. No member obeys another value then, and the rules of
// TestOneNodesSettingsChangeOnlyThatNode hold from there on.
func TestMigrationChangesNoSetting(t *testing.T) {
	for i, saved := range savedHistories(t) {
		stored, before := rows{}, outcome{}
		for text, value := range saved.Rows {
			key, _ := hex.DecodeString(text)
			stored.Put(key, value)
		}
		for node, values := range saved.Values {
			before[node] = obeyed{values: values}
		}
		h := &history{
			t: t, random: rand.New(rand.NewPCG(uint64(i), 0)), log: []string{fmt.Sprint("saved history ", i)},
			node: newNode(t, stored), started: saved.Started, starts: saved.Starts,
		}
		h.c.config.Shards = 1
		for node, m := range h.started {
			m.Supports = feature.Newest
			h.started[node] = m
		}
		h.expect(h.c.View().Level == saved.Level && saved.Level < feature.Oldest, "the rows are at level %d", h.c.View().Level)

		h.lead()
		h.expect(h.c.View().Level == feature.Oldest, "the leader has left the cluster at level %d", h.c.View().Level)
		h.checkUnchanged(before)
		for range 10 {
			h.step()
		}
	}
}
