package words

import (
	"slices"
	"strings"
	"unicode"
)

// Name is a user's id and display name, folded.
type Name string

// NameOf returns a user's Name.
func NameOf(id, shown string) Name { return Name(fold(id + " " + shown)) }

// Begins reports whether each of the words, which come from Of, begins a word of the name.
func (n Name) Begins(all []string) bool {
	return !slices.ContainsFunc(all, func(word string) bool { return !n.begins(word) })
}

func (n Name) begins(word string) bool {
	before := ' '
	for at, r := range n {
		// Chinese, Japanese and Korean names have no space between their parts.
		if strings.HasPrefix(string(n[at:]), word) &&
			(!unicode.In(before, unicode.L, unicode.M, unicode.N) || unicode.In(before, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul)) {
			return true
		}
		before = r
	}
	return false
}
