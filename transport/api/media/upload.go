package media

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

const (
	typeDocument = "document"
	octetStream  = "application/octet-stream"
	// formBytes is how much a multipart body may have besides its file.
	formBytes = 64 << 10
	// uploadProgress is how much a client must send within limits.MediaStall.
	uploadProgress = 16 << 10
)

var mediaTypes = []string{"image", "video", "audio", typeDocument}

// IsUpload reports whether a request's handler streams its body.
func IsUpload(r *http.Request) bool {
	return r.Method == http.MethodPost && devicePath(r) == mediaPath || isTusUpload(r)
}

// upload: POST /v1/media.
func (a *API) upload(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	row := &storepb.MediaRow{Owner: m.Caller.User, Account: m.account}
	if f := rest.ReadQuery(m.R.URL, rest.Parameters{"type": mediaTypeParameter(&row.Type), "name": fileNameParameter(&row.Name)}); f != nil {
		return rest.Reply{}, f
	}
	if f := refuseEncoding(m.R); f != nil {
		return rest.Reply{}, f
	}
	end, f := a.transfers.beginUpload(m.Call)
	if f != nil {
		return rest.Reply{}, f
	}
	defer end()

	body := &uploadBody{from: m.R.Body, control: http.NewResponseController(m.W), declared: m.R.ContentLength}
	file, size, f := openFile(m.R.Header.Get("Content-Type"), body, row)
	if f != nil {
		return rest.Reply{}, cmp.Or(body.fault, f)
	}
	limited := &limitedFile{from: file, row: row, sizes: a.live()}
	if size > limited.max() {
		return rest.Reply{}, limited.tooLarge()
	}
	if f := a.cfg.Service.Admit(m.R.Context(), row, size); f != nil {
		return rest.Reply{}, f
	}
	view, f := a.cfg.Service.Upload(m.R.Context(), row, limited)
	if f != nil {
		return rest.Reply{}, cmp.Or(body.fault, limited.fault, f)
	}
	a.metrics.uploaded.Add(float64(view.GetFile().GetSize()))
	m.W.Header().Set("Location", a.location(m.R, view.GetId()))
	return rest.Object(http.StatusCreated, viewMedia(view))
}

func refuseEncoding(r *http.Request) *nodepb.Fault {
	if coding := r.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
		return rest.Invalid("Content-Encoding", "is not supported for media; send the file as it is")
	}
	return nil
}

func (m Config) maxBytes(kind string) int64 {
	if kind == typeDocument {
		return m.DocumentMaxBytes
	}
	return m.MaxBytes
}

func mediaTypeParameter(to *string) rest.Parameter {
	return func(name, value string) *nodepb.Fault {
		if *to = strings.ToLower(value); !slices.Contains(mediaTypes, *to) {
			return rest.Invalid(name, "must be image, video, audio or document")
		}
		return nil
	}
}

// typeOfWidget reads the type in a form or in tus metadata, where some upload widgets put the
// content type. Any other text is returned as it is.
func typeOfWidget(value string) string {
	family, _, isContentType := strings.Cut(strings.ToLower(value), "/")
	if isContentType && !slices.Contains(mediaTypes, family) {
		return typeDocument
	}
	return family
}

// openFile finds the file in a body, and completes the row from what comes with it. The size
// is a lower bound.
func openFile(contentType string, body *uploadBody, row *storepb.MediaRow) (file io.Reader, size int64, f *nodepb.Fault) {
	kind, params := parseHeader(contentType)
	var from io.Reader = body
	isForm := kind == "multipart/form-data"
	if kind == "multipart/mixed" { // OkHttp's default for a form, but also the type of a mail that is the file itself
		buffered, field := bufio.NewReader(body), "--"+params["boundary"]+"\r\nContent-Disposition: form-data"
		start, _ := buffered.Peek(len(field))
		if body.fault != nil {
			return nil, 0, body.fault
		}
		from, isForm = buffered, strings.EqualFold(string(start), field)
	}
	if !isForm {
		row.Type, row.ContentType = cmp.Or(row.GetType(), typeDocument), storedType(kind)
		return from, max(0, body.declared), nil
	}
	if params["boundary"] == "" {
		return nil, 0, rest.Invalid("Content-Type", "multipart/form-data needs a well-formed boundary; let the HTTP library set this header")
	}
	head := &io.LimitedReader{R: from, N: formBytes}
	form := multipart.NewReader(head, params["boundary"])
	hint := " in its first 64 KiB"
	for {
		part, err := form.NextPart()
		if err != nil {
			return nil, 0, rest.Invalid("body", `the form has no field "file"`+hint)
		}
		field, name := partNames(part)
		if field != "file" {
			if name != "" {
				hint = fmt.Sprintf("; rename its field %.64q", field)
			}
			if f := readFormField(field, part, row); f != nil {
				return nil, 0, f
			}
			continue
		}
		if strings.EqualFold(part.Header.Get("Content-Transfer-Encoding"), "base64") {
			return nil, 0, rest.Invalid("Content-Transfer-Encoding", "base64 is not supported; send the file as it is")
		}
		row.ContentType, head.N = storedType(part.Header.Get("Content-Type")), limits.MediaBytesMax+formBytes
		return &formFile{part: part, form: form, rest: head, body: body, row: row, filename: name}, max(0, body.declared-2*formBytes), nil
	}
}

// readFormField reads "type" or "name", unless the query has given it. Upload widgets add
// fields of their own, which are ignored.
func readFormField(name string, part io.Reader, row *storepb.MediaRow) *nodepb.Fault {
	var read rest.Parameter
	switch {
	case name == "type" && row.GetType() == "":
		read = func(name, value string) *nodepb.Fault {
			return mediaTypeParameter(&row.Type)(name, typeOfWidget(value))
		}
	case name == "name" && row.GetName() == "":
		read = fileNameParameter(&row.Name)
	default:
		return nil
	}
	value, err := io.ReadAll(part)
	if err != nil {
		return rest.Invalid("body", "the form is not well-formed")
	}
	if len(value) == 0 { // browsers send the fields that were left blank
		return nil
	}
	return read(name, string(value))
}

// formFile is the file of a form. It ends only once the whole form has arrived, and had no second file.
// By then the row has the fields that follow the file.
type formFile struct {
	part *multipart.Part
	form *multipart.Reader
	rest *io.LimitedReader // under form
	body *uploadBody
	row  *storepb.MediaRow

	filename string // of the part, for a form without a name
}

func (f *formFile) Read(p []byte) (int, error) {
	n, err := f.part.Read(p)
	if err == io.EOF { //nolint:errorlint // the end of the part is never wrapped
		err = f.finish()
	} else if err != nil {
		err = f.body.fail(rest.Invalid("body", "the form ends inside its file"))
	}
	return n, err
}

func (f *formFile) finish() error {
	f.rest.N = formBytes
	for {
		part, err := f.form.NextPart()
		switch {
		case err == io.EOF: // a wrapped EOF means that the form was cut short
			if _, err := io.Copy(io.Discard, f.rest); err != nil {
				return err
			}
			return cmp.Or(f.applyDefaults(), io.EOF)
		case err != nil:
			return f.body.fail(rest.Invalid("body", "the form is not well-formed after its file"))
		}
		switch field, _ := partNames(part); field {
		case "file":
			return f.body.fail(rest.Invalid("file", "is given twice; upload one file at a time"))
		default:
			if refusal := readFormField(field, part, f.row); refusal != nil {
				return f.body.fail(refusal)
			}
		}
	}
}

// applyDefaults fills in what neither the query nor the form's fields have given.
func (f *formFile) applyDefaults() error {
	f.row.Type = cmp.Or(f.row.GetType(), typeDocument)
	if f.row.GetName() != "" {
		return nil
	}
	if refusal := fileNameParameter(&f.row.Name)("filename", f.filename); refusal != nil {
		return f.body.fail(refusal)
	}
	return nil
}

var errRefused = errors.New("the upload is refused")

// uploadBody is a request's body. It gives up on a client that stalls, and keeps the first fault.
type uploadBody struct {
	from     io.Reader
	control  *http.ResponseController
	declared int64 // Content-Length, or -1
	read     int64
	extendAt int64 // value of read at which the deadline moves
	ended    bool
	fault    *nodepb.Fault
}

func (b *uploadBody) Read(p []byte) (int, error) {
	if b.ended {
		return 0, io.EOF // a further deadline would cancel the request while the file is being stored
	}
	if b.read >= b.extendAt {
		b.extendAt = b.read + uploadProgress
		_ = b.control.SetReadDeadline(time.Now().Add(limits.MediaStall)) // if the connection is closed, the read fails
	}
	n, err := b.from.Read(p)
	b.read += int64(n)
	switch {
	case err == nil:
	case err == io.EOF: //nolint:errorlint // the end of a body is never wrapped
		b.ended = true
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = b.fail(fault.New(fault.InvalidArgument, "", "body: stalled for %v after %d bytes; is Content-Length too large?", limits.MediaStall, b.read))
	case b.declared >= 0:
		err = b.fail(fault.New(fault.InvalidArgument, "", "body: ended after %d of the %d bytes in Content-Length", b.read, b.declared))
	default:
		err = b.fail(fault.New(fault.InvalidArgument, "", "body: was cut short after %d bytes", b.read))
	}
	return n, err
}

func (b *uploadBody) fail(f *nodepb.Fault) error {
	b.fault = cmp.Or(b.fault, f)
	return errRefused
}

// limitedFile fails when a file exceeds the limit of its type.
type limitedFile struct {
	from  io.Reader
	row   *storepb.MediaRow // a form may give its type only after the file
	sizes Config
	read  int64
	fault *nodepb.Fault
}

func (l *limitedFile) Read(p []byte) (int, error) {
	n, err := l.from.Read(p)
	if l.read += int64(n); l.read > l.max() {
		l.fault = l.tooLarge()
		return 0, errRefused
	}
	return n, err
}

func (l *limitedFile) max() int64 {
	if l.row.GetType() == "" {
		return max(l.sizes.MaxBytes, l.sizes.DocumentMaxBytes)
	}
	return l.sizes.maxBytes(l.row.GetType())
}

func (l *limitedFile) tooLarge() *nodepb.Fault {
	if l.row.GetType() == "" {
		return fault.New(fault.PayloadTooLarge, "", "body: a file may have at most %d bytes", l.max())
	}
	return fault.New(fault.PayloadTooLarge, "", "body: a file of type %s may have at most %d bytes", l.row.GetType(), l.max())
}
