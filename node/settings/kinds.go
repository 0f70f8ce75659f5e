package settings

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/redact"
	"github.com/rookery-im/rookery/transport/session"
)

// kind reads a setting into a Config and prints it. read accepts everything that show returns.
type kind struct {
	values string              // the allowed values, for help: "a duration, above 0"
	list   bool                // takes several texts; a scalar takes one
	bare   bool                // a flag without a value means true
	quoted bool                // its texts are strings in YAML, whatever they look like
	path   bool                // it may name a file or directory
	isFile bool                // it names a file
	field  func(c *Config) any // a pointer
	read   func(c *Config, texts []string) error
	show   func(c *Config) []string
}

// form parses and formats one type.
type form[T any] struct {
	values string
	parse  func(string) (T, error)
	format func(T) string
}

// field locates a setting in a Config.
type field[T any] func(*Config) *T

func scalar[T any](at field[T], f form[T]) kind {
	return kind{
		values: f.values, field: func(c *Config) any { return at(c) },
		read: func(c *Config, texts []string) error {
			v, err := f.parse(texts[0])
			if err == nil {
				*at(c) = v
			}
			return err
		},
		show: func(c *Config) []string { return []string{f.format(*at(c))} },
	}
}

func list[T any](at field[[]T], f form[T]) kind {
	return kind{
		values: f.values, list: true, quoted: true, field: func(c *Config) any { return at(c) },
		read: func(c *Config, texts []string) error {
			var all []T
			var errs []error
			for _, text := range texts {
				v, err := f.parse(text)
				all, errs = append(all, v), append(errs, err)
			}
			if err := errors.Join(errs...); err != nil {
				return err
			}
			*at(c) = all
			return nil
		},
		show: func(c *Config) []string {
			texts := []string{}
			for _, v := range *at(c) {
				texts = append(texts, f.format(v))
			}
			return texts
		},
	}
}

// quoted marks the values as YAML strings.
func quoted(k kind) kind {
	k.quoted = true
	return k
}

// within restricts a form to the range from low to high, inclusive.
func within[T cmp.Ordered](f form[T], low, high T) form[T] {
	outer := f.parse
	f.values += ", " + f.format(low) + " to " + f.format(high)
	f.parse = func(text string) (T, error) {
		v, err := outer(text)
		if err == nil && (v < low || v > high) {
			err = fmt.Errorf("%s must be between %s and %s", f.format(v), f.format(low), f.format(high))
		}
		return v, err
	}
	return f
}

// least restricts a form to low and above.
func least[T cmp.Ordered](f form[T], low T) form[T] {
	outer := f.parse
	f.values += ", at least " + f.format(low)
	f.parse = func(text string) (T, error) {
		v, err := outer(text)
		if err == nil && v < low {
			err = fmt.Errorf("%s must be at least %s", f.format(v), f.format(low))
		}
		return v, err
	}
	return f
}

// positive restricts durations to those greater than 0.
func positive(f form[time.Duration]) form[time.Duration] {
	outer := f.parse
	f.values += ", above 0"
	f.parse = func(text string) (time.Duration, error) {
		v, err := outer(text)
		if err == nil && v <= 0 {
			err = fmt.Errorf("%s must be greater than 0", f.format(v))
		}
		return v, err
	}
	return f
}

// text is a printable string, which may be empty.
func text(at field[string], values string) kind {
	return quoted(scalar(at, form[string]{values, printable, identity}))
}

// path marks the values as names of files, in which ~ is the home directory.
func path(k kind) kind {
	k.path = true
	return k
}

// file is the name of a file, which may be empty.
func file(at field[string]) kind {
	k := path(text(at, "a file"))
	k.isFile = true
	return k
}

// respelled passes a scalar through spell before it is read.
func respelled(k kind, spell func(string) (string, error)) kind {
	read := k.read
	k.read = func(c *Config, texts []string) error {
		text, err := spell(texts[0])
		if err != nil {
			return err
		}
		return read(c, []string{text})
	}
	return k
}

func identity(s string) string { return s }

func printable(s string) (string, error) {
	if !utf8.ValidString(s) {
		return "", fmt.Errorf("%s is not UTF-8", show(s))
	}
	if strings.ContainsFunc(s, unicode.IsControl) {
		return "", fmt.Errorf("%s contains control characters", show(s))
	}
	return s, nil
}

// required is text that must not be empty.
func required(at field[string], values string) kind {
	return quoted(scalar(at, form[string]{values, func(s string) (string, error) {
		if s == "" {
			return "", fmt.Errorf("%s is required", values)
		}
		return printable(s)
	}, identity}))
}

// address is host:port, as net.Listen takes it.
func address(at field[string], values string, orPath func(string) bool) kind {
	return quoted(scalar(at, form[string]{values, func(s string) (string, error) {
		if orPath(s) {
			return printable(s)
		}
		return withPort(s, values)
	}, identity}))
}

func withPort(s, values string) (string, error) {
	if _, port, err := net.SplitHostPort(s); err != nil || port == "" || strings.ContainsAny(s, "/ ") {
		return "", fmt.Errorf("%s is not %s", show(s), values)
	} else if n, err := strconv.Atoi(port); err == nil && (n < 0 || n > math.MaxUint16) {
		return "", fmt.Errorf("%s: port %d is out of range", show(s), n)
	}
	return printable(s)
}

// hostPort is the address of another node.
func hostPort() form[string] {
	return form[string]{"a list of addresses such as 10.0.0.7:7946", func(s string) (string, error) {
		return withPort(s, "an address such as 10.0.0.7:7946")
	}, identity}
}

// word is one of several.
func word(values string, words ...string) form[string] {
	return form[string]{values, func(s string) (string, error) {
		if !slices.Contains(words, strings.ToLower(s)) {
			return "", fmt.Errorf("%s is not one of %s", show(s), strings.Join(words, ", "))
		}
		return strings.ToLower(s), nil
	}, identity}
}

func noPath(string) bool       { return false }
func isEmpty(text string) bool { return text == "" }
func isPath(text string) bool  { return strings.ContainsRune(text, '/') }

// choice is one of several words.
func choice(at field[string], words ...string) kind {
	all := strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
	return quoted(scalar(at, word(all, words...)))
}

// optionalChoice is one of several words, or empty.
func optionalChoice(at field[string], words ...string) kind {
	k := choice(at, words...)
	readWord := k.read
	k.read = func(c *Config, texts []string) error {
		if slices.Equal(texts, []string{""}) {
			*at(c) = ""
			return nil
		}
		return readWord(c, texts)
	}
	return k
}

func level(at field[slog.Level]) kind {
	const words = "debug, info, warn or error"
	return quoted(scalar(at, form[slog.Level]{words, func(s string) (slog.Level, error) {
		var l slog.Level
		if err := l.UnmarshalText([]byte(strings.Replace(strings.ToLower(s), "warning", "warn", 1))); err != nil {
			return l, fmt.Errorf("%s is not one of debug, info, warn, error", show(s))
		}
		return l, nil
	}, func(l slog.Level) string { return strings.ToLower(l.String()) }}))
}

func boolean(at field[bool]) kind {
	k := scalar(at, form[bool]{"true or false", parseBool, strconv.FormatBool})
	k.bare = true
	return k
}

// number is an integer.
func number[T int | uint32]() form[T] {
	return form[T]{"a number", func(s string) (T, error) {
		n, err := strconv.ParseInt(plainNumber(s), 0, 32)
		if errors.Is(err, strconv.ErrRange) {
			return 0, fmt.Errorf("%s is too large", show(s))
		}
		if err != nil || T(n) < 0 != (n < 0) {
			return 0, fmt.Errorf("%s is not a whole number", show(s))
		}
		return T(n), nil
	}, func(n T) string { return strconv.FormatInt(int64(n), 10) }}
}

func duration() form[time.Duration] {
	return form[time.Duration]{"a duration", parseDuration, formatDuration}
}

func parseDuration(s string) (time.Duration, error) {
	d, ok := plaintext.Duration(s)
	if !ok {
		return 0, fmt.Errorf("%s is not a duration such as 90s, 15m or 30d", show(s))
	}
	return d, nil
}

func formatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d != 0 && d%day == 0 {
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// units of sizes, largest first.
var units = []struct {
	name  string
	bytes int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}, {"", 1}}

// size is bytes.
func size[T int | int64]() form[T] {
	return form[T]{"a size", func(s string) (T, error) {
		plain, err := plainSize(s)
		if err != nil {
			return 0, err
		}
		for _, u := range units {
			digits, found := strings.CutSuffix(plain, u.name)
			if !found {
				continue
			}
			n, err := strconv.ParseUint(strings.TrimSpace(digits), 10, 63)
			if err != nil || n > uint64(math.MaxInt64/u.bytes) {
				break
			}
			total := int64(n) * u.bytes
			if int64(T(total)) != total {
				break
			}
			return T(total), nil
		}
		return 0, fmt.Errorf("%s is not a size such as 65536, 64KiB or 64MiB", show(s))
	}, func(n T) string {
		for _, u := range units {
			if int64(n) >= u.bytes && int64(n)%u.bytes == 0 && u.name != "B" {
				return strconv.FormatInt(int64(n)/u.bytes, 10) + u.name
			}
		}
		return strconv.FormatInt(int64(n), 10)
	}}
}

// rate is a token bucket: per second/burst.
func rate(at field[session.Rate]) kind {
	return quoted(scalar(at, form[session.Rate]{"a rate, above 0", func(s string) (session.Rate, error) {
		wrong := fmt.Errorf("%s is not a rate such as 256/1024 (per second/burst)", show(s))
		per, burst, found := strings.Cut(s, "/")
		p, err := strconv.ParseFloat(strings.TrimSpace(per), 64)
		if !found || err != nil || math.IsNaN(p) || math.IsInf(p, 0) {
			return session.Rate{}, wrong
		}
		b, err := strconv.ParseInt(strings.TrimSpace(burst), 10, 32)
		if err != nil {
			return session.Rate{}, wrong
		}
		if p <= 0 || b <= 0 {
			return session.Rate{}, fmt.Errorf("%s must be greater than 0", show(s))
		}
		return session.Rate{PerSecond: p, Burst: int(b)}, nil
	}, func(r session.Rate) string {
		return strconv.FormatFloat(r.PerSecond, 'g', -1, 64) + "/" + strconv.Itoa(r.Burst)
	}}))
}

// webOrigin is a value of the Origin header.
func webOrigin() form[string] {
	return form[string]{"a list of origins", func(s string) (string, error) {
		if _, err := printable(s); err != nil {
			return "", err
		}
		return browserOrigin(s)
	}, identity}
}

// hostName is a name as a Host header has it. A port is allowed.
func hostName() form[string] {
	return form[string]{"a list of host names", func(s string) (string, error) {
		if u, err := url.Parse("//" + s); err != nil || u.Host != s || u.Hostname() == "" || strings.Contains(s, "*") {
			return "", fmt.Errorf("%s is not a host name such as admin.example.org", show(s))
		}
		return printable(s)
	}, identity}
}

// network is a CIDR prefix or a single address.
func network() form[netip.Prefix] {
	return form[netip.Prefix]{"a list of networks", func(s string) (netip.Prefix, error) {
		if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
			return netip.PrefixFrom(a, a.BitLen()), nil
		}
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return p, fmt.Errorf("%s is not a network such as 10.0.0.0/8", show(s))
		}
		if p != p.Masked() {
			return p, fmt.Errorf("%s has host bits set; use %s for the network or %s for one address", show(s), p.Masked(), p.Addr())
		}
		return p, nil
	}, netip.Prefix.String}
}

// endpoint is a URL without credentials: clients see it, or its service has its own authentication.
func endpoint(at field[string], values string, schemes ...string) kind {
	return anyURL(at, values, false, schemes)
}

// receiver is the URL of a webhook. It may have a user and a password.
func receiver(at field[string]) kind {
	return anyURL(at, "an https or http URL", true, []string{"https", "http"})
}

func anyURL(at field[string], values string, credentials bool, schemes []string) kind {
	return quoted(scalar(at, form[string]{values, func(s string) (string, error) {
		if s == "" {
			return "", nil
		}
		u, err := url.Parse(s)
		if credentials && err != nil && strings.Contains(s, "@") {
			return "", errors.New("the URL is not valid; in a password, write / ? # % and a space as %2F %3F %23 %25 and %20")
		}
		if err == nil && u.User != nil && !credentials {
			return "", errors.New("the URL must not contain a user name or password")
		}
		if err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme) {
			return "", fmt.Errorf("%s is not %s", show(redact.URL(s)), values)
		}
		return printable(s)
	}, identity}))
}

// show quotes a given value, shortened to fit on a line.
func show(s string) string {
	const most = 80
	s = redact.IfURL(s)
	if len(s) > most {
		return strconv.Quote(s[:most]) + "..."
	}
	return strconv.Quote(s)
}
