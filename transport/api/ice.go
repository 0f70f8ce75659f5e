package api

import (
	"crypto/hmac"
	"crypto/sha1" // TURN's credential scheme prescribes it
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/redact"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// ICE names the STUN and TURN servers that clients use for calls.
type ICE struct {
	// Servers are URLs that pass CheckICEServer.
	Servers []string
	// Secret is the TURN servers' static-auth-secret.
	Secret string
	// Life is how long a TURN credential is valid.
	Life time.Duration
}

// iceURL is the syntax of RFC 7064 and RFC 7065. One invalid URL makes a browser refuse the whole list.
var iceURL = regexp.MustCompile(`^(stuns?|turns?):(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::([0-9]{1,5}))?(\?transport=(?:udp|tcp))?$`)

// CheckICEServer validates one of ICE.Servers. The error does not quote a URL that may hold a password.
func CheckICEServer(url string) error {
	m := iceURL.FindStringSubmatch(url)
	if m != nil && (IsTURN(url) || m[3] == "") {
		if port, _ := strconv.Atoi(m[2]); m[2] == "" || port >= 1 && port <= 65535 {
			return nil
		}
	}
	if strings.Contains(url, "@") {
		url = "a URL with credentials"
	} else {
		url = fmt.Sprintf("%.80q", redact.IfURL(url))
	}
	return fmt.Errorf("%s is not a server such as stun:stun.example.org or turn:turn.example.org:3478?transport=udp", url)
}

// IsTURN reports whether one of ICE.Servers is a relay, which needs credentials.
func IsTURN(url string) bool { return strings.HasPrefix(url, "turn") }

// iceServer is WebRTC's RTCIceServer.
type iceServer struct {
	URLs       []string `json:"urls"`
	Username   string   `json:"username,omitempty"`
	Credential string   `json:"credential,omitempty"`
}

// iceServers: GET /v1/ice.
func (a *API) iceServers(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	ice := a.live.Load().ICE
	if _, f := c.Linked(); f != nil {
		return rest.Reply{}, f
	}
	var stun, turn iceServer
	for _, url := range ice.Servers {
		if IsTURN(url) {
			turn.URLs = append(turn.URLs, url)
		} else {
			stun.URLs = append(stun.URLs, url)
		}
	}
	servers := []iceServer{}
	if stun.URLs != nil {
		servers = append(servers, stun)
	}
	if turn.URLs != nil {
		turn.Username, turn.Credential = ice.credentials(c.Caller.User, c.Now())
		servers = append(servers, turn)
	}
	return rest.Object(http.StatusOK, struct {
		Servers []iceServer `json:"iceServers"`
	}{servers})
}

// credentials follows coturn's use-auth-secret. The user name holds a pseudonym instead of
// the user id, because TURN sends it unencrypted and an id may be a phone number.
func (ice ICE) credentials(user string, now time.Time) (username, credential string) {
	h := hmac.New(sha256.New, []byte(ice.Secret))
	h.Write([]byte(user))
	username = fmt.Sprintf("%d:%x", now.Add(ice.Life).Unix(), h.Sum(nil)[:8])
	h = hmac.New(sha1.New, []byte(ice.Secret))
	h.Write([]byte(username))
	return username, base64.StdEncoding.EncodeToString(h.Sum(nil))
}
