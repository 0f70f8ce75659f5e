package settings

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/net/idna"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/conns"
)

// This file maps the other spellings of a value to the one that its kind parses.

// tidy removes what surrounds the values, and expands a path. A path that exists as it is
// written stays, because it may hold a node's data; the warning says so.
func (g given) tidy() (texts []string, warning string, err error) {
	trim := plaintext.Trim
	if strings.HasPrefix(g.where.spelling, prefix) {
		trim = plaintext.Unquote
	}
	for _, text := range g.texts {
		meant := trim(text)
		if g.setting.kind.path {
			expanded, err := plaintext.Path(meant)
			isPlain := err == nil && expanded == text && !strings.HasPrefix(text, "~")
			switch {
			case isPlain: // not looked up, because its mount may hang
			case exists(text):
				warning = fmt.Sprintf("%s: %s exists under exactly that name, so it is used as written", g.where, show(text))
				meant = text
			case err != nil:
				return nil, "", err
			default:
				meant = expanded
			}
		}
		texts = append(texts, meant)
	}
	return texts, warning, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// split splits a list at commas and white space. The list may be in quotes or brackets, and
// its items in quotes.
func split(value string) []string {
	if value = plaintext.Unquote(value); strings.HasPrefix(value, "[") && strings.HasSuffix(value, "]") {
		value = value[1 : len(value)-1]
	}
	var texts []string
	for _, item := range strings.FieldsFunc(value, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		if item = strings.Trim(item, `"'“”‘’`); item != "" {
			texts = append(texts, item)
		}
	}
	return texts
}

// parseBool also accepts YAML 1.1's words.
func parseBool(s string) (bool, error) {
	switch strings.ToLower(s) {
	case "true", "t", "1", "yes", "y", "on":
		return true, nil
	case "false", "f", "0", "no", "n", "off":
		return false, nil
	}
	return false, fmt.Errorf("%s is neither true nor false", show(s))
}

var (
	leadingZeros = regexp.MustCompile(`^([+-]?)0[0_]*(\d)`)
	// wholeFloat matches 5.0 and Helm's 1e+06, but not 1.000, which may be a thousand.
	wholeFloat = regexp.MustCompile(`^\d+(\.0|(\.\d+)?[eE]\+?\d{1,2})$`)
)

// plainNumber rewrites a whole number for strconv.ParseInt. 010 is ten, as in YAML 1.2.
func plainNumber(s string) string {
	if f, err := strconv.ParseFloat(s, 64); err == nil && wholeFloat.MatchString(s) && f == math.Trunc(f) {
		return strconv.FormatFloat(f, 'f', 0, 64)
	}
	return leadingZeros.ReplaceAllString(s, "$1$2")
}

// Duration reads a duration as a setting does, for the flags of other commands.
func Duration(text string) (time.Duration, error) { return parseDuration(text) }

var sizeText = regexp.MustCompile(`^(\d+\.\d{1,2}|[\d_.e+]+?)\s*(?:([kmgt])(i?))?b?$`)

// plainSize rewrites Kubernetes' 64Mi, 64mib and 1.5GiB as a number and one of units. It refuses
// MB and M, which mean a million bytes in some programs and a MiB in others.
func plainSize(s string) (string, error) {
	m := sizeText.FindStringSubmatch(strings.ToLower(s))
	if m == nil {
		return s, nil
	}
	digits, unit := plainNumber(m[1]), strings.ToUpper(m[2])
	if unit == "" {
		return digits, nil
	}
	if m[3] == "" {
		return "", fmt.Errorf("%s is ambiguous; write %s%siB, or a number of bytes", show(s), digits, unit)
	}
	_, fraction, found := strings.Cut(digits, ".")
	n, err := strconv.ParseFloat(digits, 64)
	if err == nil && len(fraction) <= 2 && (found || unit == "T") {
		return strconv.FormatFloat(math.Ldexp(n, 10*(1+strings.Index("KMGT", unit))), 'f', 0, 64), nil
	}
	return digits + unit + "iB", nil
}

// browserOrigin spells an origin as a browser sends it: in lower case and ASCII, without a
// slash or the scheme's default port. Any other spelling would never match.
func browserOrigin(s string) (string, error) {
	origin := strings.TrimSuffix(strings.ToLower(s), "/")
	if api.CheckOrigin(origin) != nil {
		return "", fmt.Errorf("%s is not an origin such as https://chat.example.org, or *", show(s))
	}
	scheme, host, found := strings.Cut(origin, "://")
	if !found {
		return origin, nil
	}
	host, err := idna.ToASCII(strings.TrimSuffix(host, map[string]string{"http": ":80", "https": ":443"}[scheme]))
	return scheme + "://" + host, err
}

// publicURL also takes the URL of a site.
func publicURL(s string) (string, error) {
	if u, err := url.Parse(s); err == nil && u.Host != "" && u.Fragment != "" {
		return "", errors.New("a WebSocket URL must not contain #")
	}
	return conns.CompleteURL(s), nil
}
