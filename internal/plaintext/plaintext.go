// Package plaintext reads text as editors, shells and other platforms write it: with a byte
// order mark, in UTF-16, compressed, or in any dialect of base64. Its errors name the cause
// and never quote the text, which may be a secret.
package plaintext

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf16"
)

// BOM is the byte order mark in UTF-8.
const BOM = "\ufeff"

// Errors of Decode. They complete a sentence that begins with the text's name.
var (
	ErrUTF16 = errors.New("is damaged UTF-16; save it as UTF-8")
	ErrUTF32 = errors.New("is UTF-32; save it as UTF-8")
)

// Decode removes a byte order mark and converts UTF-16, which Windows PowerShell writes by
// default, to UTF-8. It returns any other text as it is, valid or not.
func Decode(data []byte) ([]byte, error) {
	starts := func(mark string) bool { return bytes.HasPrefix(data, []byte(mark)) }
	// Without a mark, UTF-16 shows in the zero bytes of two ASCII characters.
	ascii := func(at int) bool {
		return len(data) >= 4 && data[at] != 0 && data[at+2] != 0 && data[1-at] == 0 && data[3-at] == 0
	}
	var err error
	switch {
	case starts("\xff\xfe\x00\x00"), starts("\x00\x00\xfe\xff"):
		return nil, ErrUTF32
	case starts("\xff\xfe"), ascii(0):
		data, err = fromUTF16(data, binary.LittleEndian)
	case starts("\xfe\xff"), ascii(1):
		data, err = fromUTF16(data, binary.BigEndian)
	}
	for starts(BOM) { // some tools add a mark to a file that has one
		data = data[len(BOM):]
	}
	return data, err
}

func fromUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	runes := utf16.Decode(units)
	if len(data)%2 != 0 || !slices.Equal(utf16.Encode(runes), units) { // Decode replaces half a pair
		return nil, ErrUTF16
	}
	return []byte(string(runes)), nil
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
		return nil, fmt.Errorf("%s gave no data for %v; it may be a pipe without a writer, or on a mount that hangs", path, limit)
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
