package rest

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/limits"
)

func zipped(t *testing.T, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(text)); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Bodies as platforms send them are read as meant, or refused with the cause.
func TestBodySpellings(t *testing.T) {
	const plain = `{"deviceName":"a/é","device":5}`
	s := NewServer(Config{BodyMax: func(*http.Request) int { return limits.Form }})
	for _, c := range []struct{ body, header, value, refusal string }{
		{body: "\ufeff" + plain + "\r\n"},
		{body: `{"device_name":"a\/\u00e9","device":5.0}`},
		{body: `{"deviceName":"a/é","device":"5","user":null}`},
		{body: zipped(t, plain), header: "Content-Encoding", value: "gzip"},
		{body: plain, header: "Content-Encoding", value: "UTF-8"},
		{body: plain, header: "Content-Type", value: `Application/JSON;Charset="Utf8"`},
		{body: `{"device_name":"a","deviceName":"b"}`, refusal: "deviceName: is given twice"},
		{body: `{"DeviceName":"a"}`, refusal: "DeviceName: unknown field; did you mean deviceName?"},
		{body: "{\n 'device': 5}", refusal: "body: is not valid JSON at line 2, column 2: strings need double quotes"},
		{body: zipped(t, plain+strings.Repeat(" ", limits.Form)), header: "Content-Encoding", value: "gzip", refusal: "body: has more than 65536 bytes"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), "POST", "/v1/devices", strings.NewReader(c.body))
		r.Header.Set("Origin", "https://a.example")
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set(c.header, c.value)
		var user, name string
		var device uint32
		f := (&Call{server: s, R: r, W: httptest.NewRecorder()}).Read(Fields{"user": &user, "deviceName": &name, "device": &device})
		if f.GetMessage() != c.refusal || f == nil && (name != "a/é" || device != 5) {
			t.Errorf("%.60q: %q, %d, %v", c.body, name, device, f)
		}
	}
}
