package settings

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/agnivade/levenshtein"
)

// LoadFault is one configuration error.
type LoadFault struct {
	// Settings holds the Name of each setting involved. It is empty for an unknown name or a syntax
	// error.
	Settings []string
	text     string
	line     int // of the file, or 0
}

func (f LoadFault) Error() string { return f.text }

// Faults lists errors in this order: flags, environment, file, invalid combinations.
type Faults []LoadFault

func (f Faults) Error() string {
	if len(f) == 1 {
		return f[0].Error()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%d errors in the configuration:", len(f))
	for _, one := range f {
		b.WriteString("\n  " + one.Error())
	}
	return b.String()
}

// Unwrap returns the individual errors.
func (f Faults) Unwrap() []error {
	errs := make([]error, len(f))
	for i, one := range f {
		errs[i] = one
	}
	return errs
}

// nearest returns the name that was probably meant, or "" if none is close. It ignores case,
// underscores, hyphens and the ROOKERY_ prefix.
func nearest(wrong string, names []string) string {
	const longest = 64 // the distance costs the product of both lengths
	plain := func(s string) string {
		s = strings.ToLower(strings.NewReplacer("_", "", "-", "", ".", "").Replace(s))
		return strings.TrimPrefix(s, "rookery")
	}
	got := plain(wrong)
	if len(got) > longest || !utf8.ValidString(got) {
		return ""
	}
	best, least := "", 1+min(3, (len(got)+2)/3)
	for _, name := range slices.Sorted(slices.Values(names)) {
		if d := levenshtein.ComputeDistance(got, plain(name)); d < least {
			best, least = name, d
		}
	}
	return best
}

// unknown returns the error text for a name that no setting has.
func unknown(what, wrong string, names []string) string {
	text := what + " " + printed(wrong)
	if meant := nearest(wrong, names); meant != "" {
		text += "; did you mean " + meant + "?"
	}
	return text
}

// printed returns the name, quoted if it contains confusing characters.
func printed(s string) string {
	plain := func(r rune) bool { return r > ' ' && r < 0x7f && r != '"' }
	if s != "" && len(s) <= 80 && !strings.ContainsFunc(s, func(r rune) bool { return !plain(r) }) {
		return s
	}
	return show(s)
}

// Blame names the setting in an error, which may be nil.
func Blame(setting string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", setting, err)
}
