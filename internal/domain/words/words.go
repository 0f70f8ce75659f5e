// Package words decides whether a text has the words of a search.
//
// A word matches any part of a text, so scripts without spaces need no dictionary. Both are folded
// first. That removes the marks which writers often leave out, and keeps those that make another
// letter, as in Japanese, Korean, Thai and the scripts of India.
package words

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// optional are the blocks whose marks are removed: accents, the vowel marks of Hebrew, Arabic and
// Syriac, and variation selectors.
var optional = &unicode.RangeTable{
	R16: []unicode.Range16{
		{Lo: 0x0300, Hi: 0x074f, Stride: 1}, {Lo: 0x0870, Hi: 0x08ff, Stride: 1}, {Lo: 0x1ab0, Hi: 0x1aff, Stride: 1},
		{Lo: 0x1dc0, Hi: 0x1dff, Stride: 1}, {Lo: 0xfe00, Hi: 0xfe2f, Stride: 1},
	},
	R32: []unicode.Range32{{Lo: 0xe0100, Hi: 0xe01ef, Stride: 1}},
}

// plain spells the characters that have no decomposition, and those that differ between keyboards.
var plain = map[rune]string{
	'ß': "ss", 'æ': "ae", 'œ': "oe", 'ø': "o", 'ł': "l", 'đ': "d", 'ð': "d", 'ħ': "h", 'þ': "th",
	'‘': "'", '’': "'", 'ʼ': "'", '“': `"`, '”': `"`, '‐': "-",
	'\u05f3': "'", '\u05f4': `"`, // geresh, gershayim
	'\u0640': "", '\u0671': "\u0627", '\u06cc': "\u064a", '\u06a9': "\u0643", // tatweel, alef wasla, Persian yeh and kaf
}

// joinAM restores the Thai and Lao vowel AM, which NFKD splits into a mark and another vowel.
var joinAM = strings.NewReplacer("\u0e4d\u0e32", "\u0e33", "\u0ecd\u0eb2", "\u0eb3")

func fold(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		return strings.ToLower(text)
	}
	var out strings.Builder
	var last rune
	for _, r := range norm.NFKD.String(text) {
		shortI := last == 'и' && r == '\u0306' // a letter of its own
		if unicode.Is(unicode.Cf, r) || unicode.Is(optional, r) && unicode.Is(unicode.Mn, r) && !shortI {
			continue
		}
		last = unicode.ToLower(unicode.ToUpper(r)) // by way of upper case, for the final sigma and the dotless i
		if spelt, ok := plain[last]; ok {
			out.WriteString(spelt)
		} else {
			out.WriteRune(inOneScript(last))
		}
	}
	return joinAM.Replace(norm.NFC.String(out.String()))
}

// inOneScript writes any digit as 0 to 9, and katakana as hiragana.
func inOneScript(r rune) rune {
	switch {
	case r >= 'ァ' && r <= 'ヶ', r == 'ヽ':
		return r - 'ァ' + 'ぁ'
	case unicode.IsDigit(r):
		zero := r
		for unicode.IsDigit(zero - 1) { // Unicode keeps each set of ten together and in order
			zero--
		}
		return '0' + (r-zero)%10
	}
	return r
}

// term matches a phrase in quotes, or else a word. A quote inside a word, as in Hebrew
// abbreviations, is an ordinary character. A phrase that is not closed runs to the end, unless
// its quote is a single one, which may be an apostrophe.
var term = regexp.MustCompile(`["„«»「『](.*?)(?:["«»」』](?:[^\pL\pN]|$)|$)|['‚‹›](.+?)['‹›](?:[^\pL\pN]|$)|(\S+)`)

// Of returns the distinct folded words of a query. A phrase in quotes is one word.
func Of(query string) []string {
	var all []string
	for _, m := range term.FindAllStringSubmatch(singleSpaced(fold(query)), -1) {
		if word := strings.TrimSpace(m[1] + m[2] + m[3]); word != "" {
			all = append(all, word)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func singleSpaced(text string) string { return strings.Join(strings.Fields(text), " ") }

func isPhrase(word string) bool { return strings.Contains(word, " ") }

// Match reports whether a text has all the words, which come from Of.
func Match(text string, all []string) bool {
	text = fold(text)
	if slices.ContainsFunc(all, isPhrase) {
		text = singleSpaced(text)
	}
	return !slices.ContainsFunc(all, func(word string) bool { return !contains(text, word) })
}

func contains(text, word string) bool {
	for {
		at := strings.Index(text, word)
		if at < 0 {
			return false
		}
		if !changesLetter(text[at+len(word):]) {
			return true
		}
		text = text[at+1:]
	}
}

// changesLetter reports whether a text begins with a nukta, or a Thai or Lao vowel or tone mark.
// An Indic vowel sign does not count, because it often begins an ending.
func changesLetter(text string) bool {
	const nuktaClass = 7
	r, _ := utf8.DecodeRuneInString(text)
	return unicode.Is(unicode.Mn, r) && (unicode.In(r, unicode.Thai, unicode.Lao) || norm.NFC.PropertiesString(text).CCC() == nuktaClass)
}
