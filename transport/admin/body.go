package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/strictjson"
)

// readJSON reads a body of up to most bytes into a struct. If the body is longer, also once
// it is decompressed, the error is an *http.MaxBytesError.
func readJSON(r *http.Request, most int, into any) error {
	data, err := readText(r, most)
	if err != nil {
		return err
	}
	return decodeObject(data, into, "")
}

// readText returns a body, decompressed and in UTF-8.
func readText(r *http.Request, most int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r.Body, int64(most)+1))
	if err == nil && len(data) > most {
		err = plaintext.ErrLong
	}
	if err == nil && len(data) > 0 {
		data, err = plaintext.Body(data, r.Header.Get("Content-Encoding"), most)
	}
	switch {
	case errors.Is(err, plaintext.ErrLong):
		return nil, &http.MaxBytesError{Limit: int64(most)}
	case err != nil:
		return nil, fmt.Errorf("body: %w", err)
	}
	return data, nil
}

// decodeObject reads an object into a struct, and names the field at fault with path in front.
// Left alone, encoding/json would ignore a second document, and replace the characters of a
// password that is not UTF-8.
func decodeObject(data []byte, into any, path string) error {
	members, err := strictjson.Object(data)
	var field *strictjson.FieldError
	switch {
	case errors.As(err, &field):
		return fmt.Errorf("%s%w", path, err)
	case err != nil && path == "":
		return fmt.Errorf("body: is %w", err)
	case err != nil:
		return fmt.Errorf("%s: is %w", strings.TrimSuffix(path, "."), err)
	}
	for _, m := range members {
		if err := decodeMember(m, into); err != nil {
			return fmt.Errorf("%s%s: %w", path, strictjson.Shown(m.Name), err)
		}
	}
	return nil
}

func decodeMember(m strictjson.Member, into any) error {
	if _, err := strictjson.String(m.Value); errors.Is(err, strictjson.ErrSurrogate) {
		return err
	}
	alone, err := json.Marshal(map[string]json.RawMessage{m.Name: m.Value})
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(alone))
	d.DisallowUnknownFields()
	var wrong *json.UnmarshalTypeError
	switch err := d.Decode(into); {
	case err == nil:
		return nil
	case !errors.As(err, &wrong):
		return errors.New("unknown field")
	}
	switch wrong.Type.Kind() {
	case reflect.String:
		return strictjson.ErrString
	case reflect.Slice:
		return errors.New("must be a list")
	case reflect.Bool:
		return errors.New("must be true or false")
	case reflect.Int:
		var n wrapperspb.Int32Value // which also reads 2.0 and "2", as the client API does
		if protojson.Unmarshal(m.Value, &n) != nil {
			return errors.New("must be a whole number")
		}
		return decodeMember(strictjson.Member{Name: m.Name, Value: strconv.AppendInt(nil, int64(n.GetValue()), 10)}, into)
	default:
		return errors.New("has the wrong type")
	}
}
