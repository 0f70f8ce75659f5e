package bridge

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client"
)

const lastMillisecond = 253402300799999 // of the year 9999

// scalar returns the codec between a built-in type of the schema and a Go type, or nil.
func scalar(name string, t reflect.Type) *codec {
	zero := reflect.Zero(t)
	switch {
	case name == "string" && t.Kind() == reflect.String:
		return converted(t, appendString, stringOf)
	case name == "string" && t == reflect.TypeFor[client.Conversation]():
		return converted(t, func(b []byte, c client.Conversation) []byte { return appendString(b, c.String()) }, conversationOf)
	case name == "bool" && t.Kind() == reflect.Bool:
		return converted(t, strconv.AppendBool, func(j any) (bool, error) { return expect[bool](j, "true or false") })
	case name == "int" && (zero.CanInt() || zero.CanUint()):
		most := int64(math.MaxInt64) >> (64 - t.Bits())
		if zero.CanUint() && t.Bits() < 64 {
			most = 1<<t.Bits() - 1
		}
		return converted(t, appendInt, func(j any) (int64, error) { return intOf(j, most) })
	case name == "float" && zero.CanFloat():
		return converted(t, func(b []byte, f float64) []byte { return strconv.AppendFloat(b, f, 'g', -1, 64) }, floatOf)
	case name == "bytes" && t == reflect.TypeFor[[]byte]():
		return converted(t, appendBytes, bytesOf)
	case name == "duration" && t == reflect.TypeFor[time.Duration]():
		return converted(t, func(b []byte, d time.Duration) []byte { return appendInt(b, d.Milliseconds()) }, durationOf)
	case name == "time" && t == reflect.TypeFor[time.Time]():
		return converted(t, appendTime, timeOf)
	case name == "time" && t == reflect.TypeFor[client.Time]():
		return converted(t, func(b []byte, at client.Time) []byte { return appendTime(b, at.Wall()) }, nil)
	case name == "json" && t == reflect.TypeFor[client.Data]():
		return converted(t, appendData, dataOf)
	case name == "json" && t == reflect.TypeFor[map[string]any]():
		return converted(t, nil, objectOf)
	}
	return nil
}

// converted is the codec of a type t that converts to and from T. A direction that no call uses is nil.
func converted[T any](t reflect.Type, encode func([]byte, T) []byte, decode func(any) (T, error)) *codec {
	plain := reflect.TypeFor[T]()
	return &codec{
		encode: func(b []byte, v reflect.Value) []byte {
			if t != plain {
				v = v.Convert(plain)
			}
			value, _ := reflect.TypeAssert[T](v)
			return encode(b, value)
		},
		decode: func(j any, v reflect.Value) error {
			value, err := decode(j)
			v.Set(reflect.ValueOf(value).Convert(t))
			return err
		},
	}
}

func appendInt(b []byte, n int64) []byte { return strconv.AppendInt(b, n, 10) }

func appendTime(b []byte, t time.Time) []byte {
	return appendInt(b, min(max(t.UnixMilli(), 0), lastMillisecond))
}

func appendBytes(b, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}

func appendString(b []byte, s string) []byte {
	text, _ := json.Marshal(s) // cannot fail, and replaces invalid UTF-8
	return append(b, text...)
}

func appendData(b []byte, d client.Data) []byte {
	if !json.Valid([]byte(d)) {
		return append(b, "null"...)
	}
	return append(b, strings.ToValidUTF8(string(d), "\uFFFD")...)
}

// expect does not quote a wrong value, which may be a secret.
func expect[T any](j any, what string) (T, error) {
	value, ok := j.(T)
	if !ok {
		return value, errors.New("must be " + what)
	}
	return value, nil
}

func stringOf(j any) (string, error)         { return expect[string](j, "a string") }
func objectOf(j any) (map[string]any, error) { return expect[map[string]any](j, "a JSON object") }

func conversationOf(j any) (client.Conversation, error) {
	id, err := stringOf(j)
	if strings.HasPrefix(id, "g_") {
		return client.InGroup(id), err
	}
	return client.With(id), err
}

func intOf(j any, most int64) (int64, error) {
	number, _ := j.(json.Number)
	n, err := number.Int64()
	if err != nil || n < 0 || n > most {
		return 0, fmt.Errorf("must be a whole number from 0 to %d", most)
	}
	return n, nil
}

func floatOf(j any) (float64, error) {
	number, _ := j.(json.Number)
	f, err := number.Float64()
	if err != nil {
		return 0, errors.New("must be a finite number")
	}
	return f, nil
}

func durationOf(j any) (time.Duration, error) {
	n, err := intOf(j, math.MaxInt64/int64(time.Millisecond))
	return time.Duration(n) * time.Millisecond, err
}

func timeOf(j any) (time.Time, error) {
	n, err := intOf(j, lastMillisecond)
	return time.UnixMilli(n).UTC(), err
}

func bytesOf(j any) ([]byte, error) {
	text, ok := j.(string)
	data, err := base64.StdEncoding.DecodeString(text)
	if !ok || err != nil {
		return nil, errors.New("must be base64 with padding")
	}
	return data, nil
}

func dataOf(j any) (client.Data, error) {
	object, err := objectOf(j)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // escapes would count against the size limit
	err = encoder.Encode(object)
	return client.Data(strings.TrimSpace(text.String())), err
}
