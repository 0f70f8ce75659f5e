package media

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/tus"
	"github.com/rookery-im/rookery/internal/plaintext"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

const (
	uploadsPath = "/v1/uploads"
	tusVersion  = "1.0.0"
	tusBody     = "application/offset+octet-stream"
)

// TusRoutes serve resumable uploads by tus 1.0.
func (a *API) TusRoutes() rest.Routes {
	if a.cfg.Service == nil {
		return nil
	}
	const one = uploadsPath + "/{upload}"
	return rest.Routes{
		"OPTIONS " + uploadsPath: a.describeTus,
		"POST " + uploadsPath:    withTus(a.createUpload),
		"HEAD " + one:            withTus(a.describeUpload),
		"PATCH " + one:           withTus(a.appendToUpload),
		"DELETE " + one:          withTus(a.deleteUpload),
	}
}

// isTusUpload reports whether a request may bring bytes of a resumable upload.
func isTusUpload(r *http.Request) bool {
	r = TrimEndpoint(r)
	return r.Method == http.MethodPost && devicePath(r) == uploadsPath ||
		strings.HasPrefix(devicePath(r), uploadsPath+"/") && OverrideMethod(r).Method == http.MethodPatch
}

// TrimEndpoint removes the slash from /v1/uploads/, because the examples of tus clients end their endpoints with one.
func TrimEndpoint(r *http.Request) *http.Request {
	if devicePath(r) != uploadsPath+"/" {
		return r
	}
	changed := r.Clone(r.Context())
	changed.URL.Path, changed.URL.RawPath = strings.TrimSuffix(r.URL.Path, "/"), ""
	return changed
}

// OverrideMethod applies X-HTTP-Method-Override, which tus has for clients that cannot send PATCH.
func OverrideMethod(r *http.Request) *http.Request {
	if r.Method != http.MethodPost || !strings.HasPrefix(devicePath(r), uploadsPath+"/") {
		return r
	}
	changed := *r
	changed.Method = cmp.Or(strings.ToUpper(r.Header.Get("X-Http-Method-Override")), r.Method)
	return &changed
}

// withTus is withMedia for a call that must name the protocol's version.
func withTus(h mediaHandler) rest.Handler { return namingVersion(withMedia(1, needingVersion(h))) }

func needingVersion(h mediaHandler) mediaHandler {
	return func(m *mediaCall) (rest.Reply, *nodepb.Fault) {
		if m.R.Header.Get("Tus-Resumable") != tusVersion {
			m.W.Header().Set("Tus-Version", tusVersion)
			rest.WriteProblem(m.W, fault.New(fault.FailedPrecondition, "", "Tus-Resumable: must be %s", tusVersion), http.StatusPreconditionFailed)
			return rest.Reply{}, nil
		}
		m.id = m.R.PathValue("upload")
		return h(m)
	}
}

func namingVersion(h rest.Handler) rest.Handler {
	return func(c *rest.Call) (rest.Reply, *nodepb.Fault) {
		c.W.Header().Set("Tus-Resumable", tusVersion)
		return h(c)
	}
}

// describeTus: OPTIONS /v1/uploads.
func (a *API) describeTus(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	h := c.W.Header()
	h.Set("Tus-Resumable", tusVersion)
	h.Set("Tus-Version", tusVersion)
	h.Set("Tus-Extension", "creation,creation-with-upload,termination,expiration")
	h.Set("Tus-Max-Size", strconv.FormatInt(max(a.live().MaxBytes, a.live().DocumentMaxBytes), 10))
	return rest.Reply{Status: http.StatusNoContent}, nil
}

// createUpload: POST /v1/uploads.
func (a *API) createUpload(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	row := &storepb.MediaRow{Owner: m.Caller.User, Account: m.account}
	metadata := strings.Join(m.R.Header.Values("Upload-Metadata"), ",")
	length, f := byteCount(m.R.Header, "Upload-Length")
	if f = cmp.Or(refuseExtensions(m.R.Header), f, readMetadata(metadata, row)); f != nil {
		return rest.Reply{}, f
	}
	switch most := a.live().maxBytes(row.GetType()); {
	case length == 0:
		return rest.Reply{}, rest.Invalid("Upload-Length", "the file is empty")
	case length > most:
		return rest.Reply{}, fault.New(fault.PayloadTooLarge, "", "Upload-Length: a file of type %s may have at most %d bytes", row.GetType(), most)
	case m.R.ContentLength > 0 && !hasTusBody(m.R):
		return refuseBodyType(m.Call)
	}
	end, f := a.transfers.beginUpload(m.Call)
	if f != nil {
		return rest.Reply{}, f
	}
	defer end()
	var state tus.State
	if m.id, state, f = a.cfg.Service.CreateResumable(m.R.Context(), row, length, metadata); f != nil {
		return rest.Reply{}, f
	}
	if hasTusBody(m.R) {
		if state, f = a.appendBody(m, 0); f != nil {
			_, _ = a.cfg.Service.Resume(m.tusRequest(tus.Terminate), nil) // the client does not know the URL; or else it expires
			return rest.Reply{}, f
		}
	}
	m.W.Header().Set("Location", a.location(m.R, m.id)+m.userQuery())
	return a.reportUpload(m, http.StatusCreated, state)
}

// refuseExtensions names the extensions of tus that clients use without asking, and that the server lacks.
func refuseExtensions(h http.Header) *nodepb.Fault {
	switch {
	case h.Get("Upload-Concat") != "": // each part would become a file of its own
		return rest.Invalid("Upload-Concat", "is not supported; turn off parallel uploads")
	case h.Get("Upload-Defer-Length") != "" && h.Get("Upload-Length") == "":
		return rest.Invalid("Upload-Length", "is required when the upload is created; Upload-Defer-Length is not supported")
	}
	return nil
}

// appendToUpload: PATCH /v1/uploads/{upload}.
func (a *API) appendToUpload(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	if !hasTusBody(m.R) {
		return refuseBodyType(m.Call)
	}
	offset, f := byteCount(m.R.Header, "Upload-Offset")
	if f != nil {
		return rest.Reply{}, f
	}
	end, f := a.transfers.beginUpload(m.Call)
	if f != nil {
		return rest.Reply{}, f
	}
	defer end()
	state, f := a.appendBody(m, offset)
	if f != nil {
		return rest.Reply{}, f
	}
	return a.reportUpload(m, http.StatusNoContent, state)
}

func (a *API) appendBody(m *mediaCall, offset int64) (tus.State, *nodepb.Fault) {
	if f := refuseEncoding(m.R); f != nil {
		return tus.State{}, f
	}
	q := m.tusRequest(tus.Append)
	q.Offset, q.Size = offset, max(0, m.R.ContentLength)
	body := &uploadBody{from: m.R.Body, control: http.NewResponseController(m.W), declared: m.R.ContentLength}
	state, f := a.cfg.Service.Resume(q, body)
	return state, cmp.Or(body.fault, f)
}

// describeUpload: HEAD /v1/uploads/{upload}.
func (a *API) describeUpload(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	state, f := a.askUpload(m, tus.Describe)
	if f != nil {
		return rest.Reply{}, f
	}
	m.W.Header().Set("Upload-Length", strconv.FormatInt(state.Length, 10))
	if state.Metadata != "" {
		m.W.Header().Set("Upload-Metadata", state.Metadata)
	}
	return a.reportUpload(m, http.StatusOK, state)
}

// deleteUpload: DELETE /v1/uploads/{upload}.
func (a *API) deleteUpload(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	_, f := a.askUpload(m, tus.Terminate)
	return rest.Reply{Status: http.StatusNoContent}, f
}

// askUpload makes a request without a body. That may wait for the file to be stored, so it is a
// transfer. It counts as a download, because the user's hung uploads must not block it.
func (a *API) askUpload(m *mediaCall, action tus.Action) (tus.State, *nodepb.Fault) {
	end, f := a.transfers.beginDownload(m.Call)
	if f != nil {
		return tus.State{}, f
	}
	defer end()
	return a.cfg.Service.Resume(m.tusRequest(action), nil)
}

func (m *mediaCall) tusRequest(action tus.Action) tus.Request {
	return tus.Request{Action: action, ID: m.id, Owner: m.Caller.User, Account: m.account}
}

func (a *API) reportUpload(m *mediaCall, status int, state tus.State) (rest.Reply, *nodepb.Fault) {
	h := m.W.Header()
	h.Set("Upload-Offset", strconv.FormatInt(state.Offset, 10))
	h.Set("Upload-Expires", state.Expires.UTC().Format(http.TimeFormat))
	if state.Media != "" {
		h.Set("Rookery-Media-Id", state.Media)
	}
	if state.JustStored {
		a.metrics.uploaded.Add(float64(state.Length))
	}
	return rest.Reply{Status: status}, nil
}

func hasTusBody(r *http.Request) bool {
	kind, _ := parseHeader(r.Header.Get("Content-Type"))
	return kind == tusBody
}

func refuseBodyType(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	rest.WriteProblem(c.W, rest.Invalid("Content-Type", "must be "+tusBody), http.StatusUnsupportedMediaType)
	return rest.Reply{}, nil
}

// byteCount reads a header that must be there once, with a number of bytes.
func byteCount(h http.Header, name string) (int64, *nodepb.Fault) {
	n, err := strconv.ParseUint(strings.Join(h.Values(name), ","), 10, 63)
	if err != nil {
		return 0, rest.Invalid(name, "must be given once, as a number of bytes")
	}
	return int64(n), nil
}

// readMetadata completes the row from Upload-Metadata. It also takes "filename" and "filetype",
// which most tus clients send, and ignores other keys.
func readMetadata(header string, row *storepb.MediaRow) *nodepb.Fault {
	const field = "Upload-Metadata"
	if f := rest.AtMost(field, header, limits.MediaMetadata); f != nil {
		return f
	}
	values := map[string]string{}
	for pair := range strings.SplitSeq(header, ",") {
		key, encoded, _ := strings.Cut(strings.TrimSpace(pair), " ")
		value, err := plaintext.Base64(encoded)
		if _, twice := values[key]; twice && key != "" || err != nil {
			return rest.Invalid(field, "must list different keys, each with a space and its value in base64, separated by commas")
		}
		values[key] = string(value)
	}
	kind, contentType := cmp.Or(values["type"], typeDocument), values["filetype"]
	if strings.Contains(kind, "/") {
		contentType = kind
	}
	row.ContentType = storedType(contentType)
	return cmp.Or(
		mediaTypeParameter(&row.Type)(field+": type", typeOfWidget(kind)),
		fileNameParameter(&row.Name)(field+": name", cmp.Or(values["name"], values["filename"])),
	)
}
