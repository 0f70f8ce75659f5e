package files

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

// Damage anywhere in a run ends the file exactly before the bad block, unless another copy has it.
func TestDamageInARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data, open := longFile(t)
		for at := 5; at < len(data); at += BlockSize {
			for _, bad := range [][]byte{flipped(data, at), data[:at]} {
				if got, _, err := drain(open(bad), 0); !errors.Is(err, ErrDamaged) || !bytes.Equal(got, data[:at-5]) {
					t.Fatalf("damage at %d: %d bytes, %v", at, len(got), err)
				}
				if got, _, err := drain(open(bad, data), 0); err != io.EOF || !bytes.Equal(got, data) {
					t.Fatalf("damage at %d, with a good copy: %d bytes, %v", at, len(got), err)
				}
			}
		}
	})
}

// Only a fast caller gets the memory of long runs, and it gives that back.
func TestRunsFollowTheCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data, open := longFile(t)
		for pause, blocks := range map[time.Duration]int{0: maxRun, time.Second: 1} {
			if _, longest, _ := drain(open(data), pause); longest != blocks*BlockSize || len(runSlots) != 0 {
				t.Errorf("pause %v: runs of %d bytes, %d buffers kept", pause, longest, len(runSlots))
			}
		}
	})
}

// longFile returns a file's bytes, and a function that reads it from local copies.
func longFile(t *testing.T) ([]byte, func(copies ...[]byte) *Reader) {
	data := make([]byte, 37*BlockSize+100)
	_, _ = rand.Read(data)
	dir, err := Open(Config{Path: t.TempDir(), Free: func(string) (int64, error) { return math.MaxInt64, nil }})
	if err != nil {
		t.Fatal(err)
	}
	spool, err := dir.NewSpool()
	if err != nil {
		t.Fatal(err)
	}
	defer spool.Close()
	if _, err := spool.Write(data); err != nil {
		t.Fatal(err)
	}
	return data, func(copies ...[]byte) *Reader {
		var sources []Source
		for _, c := range copies {
			sources = append(sources, Source{Local: true, Open: source(c, new(int)).Open})
		}
		return NewReader(spool.Describe(), sources...)
	}
}

func drain(r *Reader, pause time.Duration) (all []byte, longest int, err error) {
	defer r.Close()
	for all = make([]byte, 0, r.size()); err == nil; time.Sleep(pause) {
		var part []byte
		part, err = r.Next(math.MaxInt64)
		all, longest = append(all, part...), max(longest, len(part))
	}
	return all, longest, err
}
