package node

import (
	"net/http"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/admin"
)

// An ordinary node neither issues nor accepts bench tokens, and has no virtual
// connections.
func TestBenchSupportIsOffByDefault(t *testing.T) {
	t.Parallel()
	n := startReady(t, nil)
	defer func() {
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	}()
	url := "http://" + n.AdminAddr()
	if status, answer := post(t, url+"/v1/users:bulk?proof=stand-in", "", `{"users":[{"user":"a"}]}`); status != http.StatusBadRequest {
		t.Errorf("tokens: %d %s", status, answer)
	}
	if status, _ := post(t, url+"/v1/stand-ins", "", ""); status != http.StatusNotFound {
		t.Errorf("virtual connections: %d", status)
	}
	p := admin.NewBenchTokens(time.Hour)
	token, _, _ := p.Issue("a", 1)
	if _, err := n.Identify(token); err == nil {
		t.Error("a bench token is accepted")
	}
}
