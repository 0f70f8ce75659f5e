package control

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

func newLeader(t *testing.T, r rows) *node {
	n := newNode(t, r)
	n.lead()
	return n
}

func (n *node) putRecord(put *controlpb.PutRecord) (value string, err error) {
	err = errUnanswered
	n.c.PutRecord(put, func(v []byte, e error) { value, err = string(v), e })
	n.commit()
	return value, err
}

// Each write reaches the rows, from which the next leader reads it.
func TestRecordsSurviveTheirLeader(t *testing.T) {
	n := newLeader(t, rows{})
	for _, step := range []struct {
		value    string
		ifAbsent bool
		want     string
	}{{"one", true, "one"}, {"two", true, "one"}, {"three", false, "three"}, {"", false, ""}} {
		got, err := n.putRecord(&controlpb.PutRecord{Name: "a", Value: []byte(step.value), IfAbsent: step.ifAbsent})
		n = newLeader(t, n.rows)
		read := "no answer"
		n.c.Record("a", func(v []byte, _ error) { read = string(v) })
		n.commit()
		if err != nil || got != step.want || read != step.want {
			t.Errorf("%+v: %q, then %q: %v", step, got, read, err)
		}
	}
}

// The leader keeps all records in memory.
func TestRecordLimits(t *testing.T) {
	small := &controlpb.PutRecord{Name: "a", Value: []byte("x")}
	n := newLeader(t, rows{})
	for i, put := range []*controlpb.PutRecord{{}, {Name: strings.Repeat("a", MaxRecordName+1)}, {Name: "a", Value: make([]byte, MaxRecordValue+1)}} {
		if _, err := n.putRecord(put); !errors.Is(err, ErrRecord) {
			t.Errorf("case %d: %v", i, err)
		}
	}
	empty := len(n.rows)
	for i := range MaxRecords {
		if _, err := n.putRecord(&controlpb.PutRecord{Name: strconv.Itoa(i), Value: []byte("x"), Life: 1000}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := n.putRecord(small); !errors.Is(err, ErrRecord) {
		t.Errorf("one too many: %v", err)
	}
	n.now = n.now.Add(time.Second)
	expired := []byte("no answer")
	n.c.Record("0", func(v []byte, _ error) { expired = v })
	if _, err := n.putRecord(small); err != nil || expired != nil || len(n.rows) != empty+1 {
		t.Errorf("after their expiry: %q, %d rows, %v", expired, len(n.rows)-empty, err)
	}
}
