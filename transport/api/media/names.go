package media

import (
	"cmp"
	"mime"
	"mime/multipart"
	"net/url"
	"path"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// extensionBytes is the longest ending that counts as a file's extension.
const extensionBytes = 32

// fileNameParameter reads a file name. It composes the name, because macOS decomposes accents,
// and a lookup from another system should find it.
func fileNameParameter(to *string) rest.Parameter {
	return func(name, value string) *nodepb.Fault {
		switch {
		case !utf8.ValidString(value):
			return rest.Invalid(name, "must be UTF-8")
		case strings.ContainsFunc(value, unicode.IsControl):
			return rest.Invalid(name, "must not hold control characters")
		}
		*to = shortenName(norm.NFC.String(value))
		return nil
	}
}

// shortenName fits a name into the limit, and keeps its extension. File systems that count
// characters allow names of three times as many bytes.
func shortenName(name string) string {
	if len(name) <= limits.MediaName {
		return name
	}
	extension := path.Ext(name)
	if strings.HasSuffix(name, ".tar"+extension) {
		extension = ".tar" + extension
	}
	if len(extension) > extensionBytes {
		extension = ""
	}
	return strings.ToValidUTF8(name[:limits.MediaName-len(extension)], "") + extension
}

// looseParameter matches a parameter whose value may hold anything up to the next semicolon, or in
// quotes, up to a quote that ends the parameter.
var looseParameter = regexp.MustCompile(`^\s*([^\s=;]*)\s*(?:=\s*(?:"(.*?)"|([^;]*?)))?\s*(?:;|$)`)

// parseHeader is mime.ParseMediaType for clients that do not quote or escape what they should.
// React Native, for example, leaves parentheses in filename*.
func parseHeader(value string) (kind string, params map[string]string) {
	kind, params, err := mime.ParseMediaType(value)
	if err == nil {
		return kind, params
	}
	kind, list, _ := strings.Cut(value, ";")
	kind, _, _ = mime.ParseMediaType(kind) // a type that cannot be read is no type
	params = map[string]string{}
	for range looseParameters {
		m := looseParameter.FindStringSubmatch(list[:min(len(list), looseBytes)])
		if m == nil || list == "" {
			break
		}
		params[strings.ToLower(m[1])], list = strings.ReplaceAll(m[2], `\"`, `"`)+m[3], list[len(m[0]):]
	}
	if parts := strings.SplitN(params["filename*"], "'", 3); len(parts) == 3 && strings.EqualFold(parts[0], "utf-8") { // RFC 8187
		if name, err := url.PathUnescape(parts[2]); err == nil {
			params["filename"] = name
		}
	}
	return kind, params
}

// These bound the work for a malformed header: its parameters, and the bytes of each.
const (
	looseParameters = 8
	looseBytes      = 4 << 10
)

// partNames returns the name of a form's field, and that of its file without a path. .NET encodes
// names that are not ASCII as in mail headers (RFC 2047), and browsers write a quote as %22.
func partNames(part *multipart.Part) (field, file string) {
	header := part.Header.Get("Content-Disposition")
	_, params := parseHeader(header)
	file = params["filename"]
	// In a name with another encoding, or with escapes that stay, %22 is not a browser's quote.
	if quoted := strings.ReplaceAll(file, "%22", `"`); !otherEncoding.MatchString(strings.ReplaceAll(header, "%22", `"`)) {
		file = quoted
	}
	if decoded, err := new(mime.WordDecoder).DecodeHeader(file); err == nil {
		file = decoded
	}
	return params["name"], file[strings.LastIndexAny(file, `/\`)+1:]
}

var otherEncoding = regexp.MustCompile(`(?i)filename\*|=\?|%[0-9a-f]{2}`)

// typeAliases are unregistered names that clients give to images, which would not be shown inline.
var typeAliases = map[string]string{"image/jpg": "image/jpeg", "image/pjpeg": "image/jpeg", "image/x-png": "image/png", "image/x-ms-bmp": "image/bmp"}

// storedType is the content type to keep for an upload. curl labels any body as a form.
func storedType(header string) string {
	kind, _ := parseHeader(header)
	if !strings.Contains(kind, "/") || len(kind) > limits.MediaName || kind == "application/x-www-form-urlencoded" {
		return octetStream
	}
	return kind
}

// servedType is the content type of a download. Android apps often pass on their picker's wildcard.
func servedType(kind string) string {
	if strings.Contains(kind, "*") {
		return octetStream
	}
	return cmp.Or(typeAliases[kind], kind)
}
