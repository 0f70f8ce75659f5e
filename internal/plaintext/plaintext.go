// Package plaintext reads text as editors, shells and other platforms write it: with a byte
// order mark, in UTF-16, compressed, or in any dialect of base64. Its errors name the cause
// and never quote the text, which may be a secret.
package plaintext

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// ErrBinary is the error of Decode. It completes a sentence that begins with the text's name.
var ErrBinary = errors.New("contains NUL bytes, so it is binary, UTF-32, or UTF-16 without a byte order mark; save it as UTF-8")

// Decode removes a byte order mark, and converts the text to UTF-8 if the mark is that of UTF-16,
// which Windows PowerShell writes by default. The result need not be valid UTF-8. Decode refuses
// zero bytes, because a secret in an unmarked encoding would silently become another secret.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, ErrBinary
	}
	return text, err
}

// ReadFile reads and decodes a file of up to most bytes.
func ReadFile(path string, most int) ([]byte, error) {
	return readWithin(path, most, readTimeout)
}

// readTimeout leaves time for a password manager behind a pipe to ask its user.
const readTimeout = 2 * time.Minute

// readWithin leaves its goroutine behind if the kernel does not return.
func readWithin(path string, most int, limit time.Duration) ([]byte, error) {
	var data []byte
	done := make(chan error, 1)
	go func() {
		var err error
		data, err = readFile(path, most)
		done <- err
	}()
	select {
	case err := <-done:
		return data, err
	case <-time.After(limit):
		return nil, fmt.Errorf("%s returned no data for %v; it may be a pipe without a writer, or on a hung mount", path, limit)
	}
}

func readFile(path string, most int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	tooLarge := fmt.Errorf("%s has more than %d bytes", path, most)
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > int64(most) {
		return nil, tooLarge
	}
	data, err := io.ReadAll(io.LimitReader(f, int64(most)+1)) // a pipe has no size
	switch {
	case err != nil:
		return nil, err
	case len(data) > most:
		return nil, tooLarge
	}
	if data, err = Decode(data); err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return data, nil
}

// Base64 decodes the standard or the URL-safe alphabet, with or without padding and white space.
func Base64(text string) ([]byte, error) {
	text = strings.TrimRight(strings.Join(strings.Fields(text), ""), "=")
	if strings.ContainsAny(text, "-_") {
		return base64.RawURLEncoding.DecodeString(text)
	}
	return base64.RawStdEncoding.DecodeString(text)
}
