package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Data reads an application's JSON object as text, so that its numbers stay exact. An empty
// object becomes the empty string.
type Data struct{ Text **string }

func (d Data) read(value json.RawMessage, path string) *nodepb.Fault {
	const escapeGrowth = len(`\u003c`)
	tooLong := fmt.Sprintf("must be at most %d bytes", limits.Data)
	var compact bytes.Buffer
	switch {
	case !strictjson.IsObject(value) || json.Compact(&compact, value) != nil:
		return Invalid(path, "must be a JSON object")
	case compact.Len() > escapeGrowth*limits.Data:
		return Invalid(path, tooLong)
	case strictjson.Depth(compact.Bytes()) > limits.DataDepth:
		return Invalid(path, fmt.Sprintf("is nested deeper than %d", limits.DataDepth))
	case protojson.Unmarshal(compact.Bytes(), new(structpb.Struct)) != nil: // a strict client could read no response that holds it
		return Invalid(path, "has a duplicate key, half of a surrogate pair, or a number beyond 1e308")
	}
	text := jsonEscapes.ReplaceAllStringFunc(compact.String(), unescape)
	if len(text) > limits.Data {
		return Invalid(path, tooLong)
	}
	if text == "{}" {
		text = ""
	}
	*d.Text = &text
	return nil
}

// jsonEscapes matches a run of escapes, which keeps a surrogate pair together.
var jsonEscapes = regexp.MustCompile(`(\\u....|\\.)+`)

// unescape keeps only the escapes that JSON needs, so that a size does not depend on the client's encoder.
func unescape(run string) string {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if text, err := strictjson.String([]byte(`"` + run + `"`)); err != nil || encoder.Encode(text) != nil {
		return run
	}
	return out.String()[1 : out.Len()-len("\"\n")]
}
