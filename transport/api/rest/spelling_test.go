package rest

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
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

// Date libraries print the same moment in many ways. Only one without a zone is ambiguous.
func TestTimeSpellings(t *testing.T) {
	for _, text := range []string{
		"2031-05-04t08:00:00.0000000z", "2031-05-04 10:00:00+02:00", "2031-05-04T13:30:00+0530", "2031-05-04 05:00:00-03", "2031-05-04T08:00Z",
		"2031-05-04T10:00+02:00[Europe/Berlin]", "2031-05-04 08:00:00 +0000", "2031-05-04 10:00:00 +0200 CEST", "2031-05-04 08:00:00 UTC",
	} {
		if at, f := Time("until", text); !at.Equal(time.Date(2031, 5, 4, 8, 0, 0, 0, time.UTC)) {
			t.Errorf("%s: %v, %v", text, at, f)
		}
	}
	for _, text := range []string{"2031-05-04T08:00:00", "2031-05-04", "2031-05-04 08:00:00 CST", "2031-02-30T08:00Z", "9999-12-31T23:00-05"} {
		if at, f := Time("until", text); f == nil {
			t.Errorf("%s is read as %v", text, at)
		}
	}
}

func TestBase64InLines(t *testing.T) {
	for _, text := range []string{`"aGk=\n"`, `"aG\r\nk="`, `"aGk\n"`} {
		var got []byte
		if f := ReadValue([]byte(text), &got, "key"); string(got) != "hi" {
			t.Errorf("%s: %q, %v", text, got, f)
		}
	}
}
