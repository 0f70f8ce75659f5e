package keyset

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"time"

	"github.com/rookery-im/rookery/internal/atomicfile"
)

// savedSet is the content of Config.SavedIn.
type savedSet struct {
	From string    `json:"from"` // the URL's SHA-256, because that may hold a secret
	Read time.Time `json:"read"`
	Set  []byte    `json:"set"`
}

func (c Config) fromDigest() string {
	sum := sha256.Sum256([]byte(c.From))
	return hex.EncodeToString(sum[:])
}

func (c Config) saves() bool { return c.SavedIn != "" && IsURL(c.From) }

// save keeps a set for the next start. If it cannot, it removes the last one, which may have a retired key.
func (s *Source) save(set []byte) {
	data, _ := json.Marshal(savedSet{s.cfg.fromDigest(), s.cfg.Now(), set}) // these always marshal
	if err := atomicfile.Write(s.cfg.SavedIn, data); err != nil {
		_ = os.Remove(s.cfg.SavedIn) // there may be none
		s.cfg.Log.Warn("cannot save the issuer's key set, so the next start needs the issuer", "err", err)
	}
}

// restore takes the saved set with its age, as if the process had kept running. Run calls it only once
// the issuer has failed, because the set may have a key that was retired meanwhile.
func (s *Source) restore() {
	var saved savedSet
	data, err := os.ReadFile(s.cfg.SavedIn)
	if err != nil || json.Unmarshal(data, &saved) != nil || saved.From != s.cfg.fromDigest() {
		return
	}
	keys, _, err := Parse(saved.Set)
	if err != nil {
		return
	}

	s.mu.Lock()
	s.keys, s.at = keys, saved.Read
	s.mu.Unlock()
	s.cfg.Metrics.keys.Set(float64(len(keys)))
	s.cfg.Metrics.read.Set(float64(saved.Read.Unix()))
}

// Failure returns why the last reload has failed, or nil.
func (s *Source) Failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failure
}

// Try reads the key set at a path or URL once.
func Try(ctx context.Context, from string) error {
	s, err := New(ctx, Config{From: from})
	if err == nil {
		_, err = s.load(ctx)
	}
	return err
}
