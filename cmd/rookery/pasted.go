package main

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// explainPasted adds the likely cause to a usage error: word processors and web pages replace
// hyphens, quotes and spaces with characters that look the same in a terminal.
func explainPasted(err error, args []string) error {
	if !errors.As(err, new(*usageError)) {
		return err
	}
	for i, arg := range args {
		for _, r := range arg {
			var is, want string
			switch {
			case r <= unicode.MaxASCII:
				continue
			case unicode.Is(unicode.Pd, r) || r == '−':
				is, want = "dash", "hyphens (--)"
			case strings.ContainsRune("“”„‘’", r):
				is, want = "quote", "plain quotes"
			case unicode.Is(unicode.Zs, r):
				is, want = "space", "a plain space"
			default:
				continue
			}
			return fmt.Errorf("%w\nargument %d has a typographic %s (%U), perhaps from a document; type %s instead", err, i+1, is, r, want)
		}
	}
	return err
}
