package node

import (
	"net/http"

	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// openAdmin puts the token in front of the API, and the page's files in front of both.
func (s *servers) openAdmin(api http.Handler) error {
	lock := s.cfg.AdminLock
	if lock.TokenFile != "" {
		token, err := adminkey.ReadToken(lock.TokenFile)
		if err != nil {
			return &Fault{Settings: []string{"admin-token-file"}, Problem: err.Error()}
		}
		api = admin.RequireToken(api, token)
	}
	s.adminAPI.Handler = api
	handler, err := admin.WithPage(&s.adminAPI)
	if err != nil {
		return err
	}
	server := s.newServer(handler)
	s.admin = server
	if lock.TLSCert == "" {
		return nil
	}
	if server.TLSConfig, err = s.watcher.watchCertificate("admin-tls-cert and admin-tls-key", lock.TLSCert, lock.TLSKey); err != nil {
		return &Fault{Settings: []string{"admin-tls-cert", "admin-tls-key"}, Problem: err.Error()}
	}
	server.Protocols = new(http.Protocols) // refusals and streams rely on one request per connection
	server.Protocols.SetHTTP1(true)
	s.checks.Add(certificateCheck("the admin address", server.TLSConfig, ""))
	return nil
}

// refuseOtherUsers protects an admin API without a token, once the node listens on its address.
func (s *servers) refuseOtherUsers(data string) {
	if s.cfg.AdminLock.TokenFile == "" {
		s.adminAPI.Handler = admin.RefuseOtherUsers(s.adminAPI.Handler, s.adminListener.Addr(), data, s.cfg.Log.With("part", "admin"))
	}
}

func (s *servers) serveAdmin() error {
	if s.cfg.AdminLock.TLSCert != "" {
		return s.admin.ServeTLS(s.adminListener, "", "")
	}
	return s.admin.Serve(s.adminListener)
}
