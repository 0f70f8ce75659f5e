package admin

import (
	"embed"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/rookery-im/rookery/transport/webapp"
)

// dist is the build of web/operator. It is committed so that go install needs no Node.js.
//
//go:embed dist
var dist embed.FS

// WithPage serves the operator's page at /, and passes other requests to next. The page gets
// the web app's content security policy, which forbids framing.
func WithPage(next http.Handler) (http.Handler, error) {
	files, err := fs.Sub(dist, "dist")
	if err != nil {
		return nil, fmt.Errorf("the operator's page: %w", err)
	}
	return webapp.New(webapp.Config{Files: files}, next)
}
