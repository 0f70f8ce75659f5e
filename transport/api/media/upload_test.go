package media

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Browsers, upload widgets and HTTP libraries each write a form in their own way.
func TestFormsAsClientsWriteThem(t *testing.T) {
	const head = "--b\r\nContent-Disposition: form-data; name="
	kind := func(value string) string { return head + "type\r\n\r\n" + value + "\r\n" }
	file := func(rest string) string { return head + "file; " + rest + "\r\n\r\nhi\r\n" }
	plain := file("filename=a.png")
	for _, c := range []struct{ parts, want string }{
		{kind("image/png") + plain, "image a.png hi"},
		{kind("application/pdf") + plain, "document a.png hi"},
		{kind("") + plain + kind(""), "document a.png hi"},
		{kind("Image") + plain + kind("image/png"), "image a.png hi"},
		{plain + kind("image/png"), "type: must come before"},
		{kind("photo") + plain, "type: must be image"},
		{strings.ReplaceAll(plain, "\r", ""), "document a.png hi"},
		{file(`filename=a.txt; filename*=utf-8''caf%C3%A9.txt`), "document café.txt hi"},
		{file(`filename="=?utf-8?B?w6k/w7/Dvy50eHQ=?="`), "document é?ÿÿ.txt hi"},
		{file(`filename="C:\a\b c.txt"`), "document b c.txt hi"},
		{file("filename=a.png\r\nContent-Transfer-Encoding: binary"), "document a.png hi"},
		{file("filename=a.png\r\nContent-Transfer-Encoding: base64"), "Content-Transfer-Encoding: base64 is not"},
	} {
		if got := readTestForm(c.parts + "--b--"); !strings.HasPrefix(got, c.want) {
			t.Errorf("%q gives %q, want %q", c.parts, got, c.want)
		}
	}
}

// readTestForm returns the type, name and bytes of a form's file, or the refusal.
func readTestForm(form string) string {
	row := &storepb.MediaRow{}
	body := &uploadBody{from: strings.NewReader(form), control: http.NewResponseController(httptest.NewRecorder()), declared: -1}
	file, _, f := openFile("multipart/form-data; boundary=b", body, row)
	if f != nil {
		return f.GetMessage()
	}
	row.Type = cmp.Or(row.GetType(), typeDocument)
	data, err := io.ReadAll(file)
	if err != nil {
		return body.fault.GetMessage()
	}
	return row.GetType() + " " + row.GetName() + " " + string(data)
}
