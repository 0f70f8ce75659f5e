package settings

import (
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"strings"

	"golang.org/x/net/idna"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/transport/acme"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

func acmeRows() []Setting {
	return []Setting{{
		Name: "acme-domain", Scope: Machine, Doc: "Domains for which the node obtains certificates through ACME. Setting this enables TLS for clients, and accepts the certificate authority's terms of service. Connections to port 443 of each domain must reach the `listen` address (see docs/operators/serving.md)",
		kind: list(func(c *Config) *[]string { return &c.ACME.Domains }, form[string]{"a list of domains such as chat.example.org", certificateDomain, identity}),
	}, {
		Name: "acme-email", Scope: Machine, Doc: "Contact email address, which is sent to the certificate authority when the ACME account is created",
		kind: quoted(scalar(func(c *Config) *string { return &c.ACME.Email }, form[string]{"an address such as ops@example.org", emailAddress, identity})),
	}, {
		Name: "acme-directory", Scope: Machine, Doc: "ACME directory URL of the certificate authority",
		kind: endpoint(func(c *Config) *string { return &c.ACME.Directory }, "an https:// URL", "https"), byDefault: acme.LetsEncrypt,
	}}
}

// certificateDomain spells a domain as a TLS client does.
func certificateDomain(s string) (string, error) {
	domain, err := idna.New(idna.MapForLookup(), idna.VerifyDNSLength(true)).ToASCII(strings.TrimSuffix(s, "."))
	if err != nil || !strings.Contains(domain, ".") || strings.HasSuffix(domain, ".") || net.ParseIP(domain) != nil {
		return "", fmt.Errorf("%s is not a domain such as chat.example.org, without a scheme, port or wildcard", show(s))
	}
	return domain, nil
}

func emailAddress(s string) (string, error) {
	if s == "" {
		return "", nil
	}
	a, err := mail.ParseAddress(strings.TrimPrefix(s, "mailto:"))
	if err != nil {
		return "", fmt.Errorf("%s is not an email address such as ops@example.org", show(s))
	}
	return printable(a.Address)
}

func tlsRows() []Setting {
	return []Setting{{
		Name: "tls-cert", Scope: Machine, Doc: "Certificate (PEM) that enables TLS for clients. The file is reloaded when it changes",
		kind: file(func(c *Config) *string { return &c.TLSCert }),
	}, {
		Name: "tls-key", Scope: Machine, Doc: "Private key for tls-cert. It is reloaded together with the certificate",
		kind: file(func(c *Config) *string { return &c.TLSKey }),
	}, {
		Name: "tls-records", Scope: Machine, Doc: "Implementation of the TLS 1.3 record layer for WebSocket connections on Linux. The value `compact` selects Rookery's own implementation. The value `library` selects Go's crypto/tls, which uses 3 kB more memory per connection",
		kind: choice(func(c *Config) *string { return &c.TLSRecords }, "compact", "library"), byDefault: "compact", isStrict: true,
	}, {
		Name: "trusted-proxies", Scope: Machine, Doc: "Trusted HTTP proxies. For requests from these networks, the node takes the client's address and scheme from the X-Forwarded-For and X-Forwarded-Proto headers",
		kind: list(func(c *Config) *[]netip.Prefix { return &c.Conns.TrustedProxies }, network()),
	}, {
		Name: "proxy-protocol-from", Scope: Machine, Doc: "Trusted TCP proxies. A connection from these networks must begin with a PROXY protocol header (v1 or v2), which contains the client's address",
		kind: list(func(c *Config) *[]netip.Prefix { return &c.Conns.Proxies }, network()),
	}}
}

// ACMEConfig configures certificates from an ACME authority.
type ACMEConfig struct {
	// Domains, in lower-case ASCII, turn on TLS for clients. Each gets a certificate.
	Domains []string
	// Email is the account's contact, and may be empty.
	Email string
	// Directory is the authority's URL.
	Directory string
}

func (a ACMEConfig) enabled() bool { return len(a.Domains) > 0 }

func (c *Config) ClientTLS() bool { return c.TLSCert != "" || c.ACME.enabled() }

func (c Config) checkACME(check func(ok bool, settings, problem string, args ...any)) {
	if c.ACME.enabled() {
		check(c.TLSCert == "", "acme-domain,tls-cert", "set only one of them")
		check(c.ACME.Directory != "", "acme-directory", "a URL is needed with acme-domain")
		check(len(c.ACME.Domains) <= acme.MaxDomains, "acme-domain", "%d domains exceed the limit of %d", len(c.ACME.Domains), acme.MaxDomains)
	}
}

// AdminLock names the files that protect the admin address. The token and TLS are independent.
type AdminLock struct {
	TokenFile       string
	TLSCert, TLSKey string
}

// look checks the contents of the files, except those of a pipe, which can be read only once.
func (l AdminLock) look(files *fileProbe) error {
	if files.isRegular(l.TokenFile) {
		if _, err := adminkey.ReadToken(l.TokenFile); err != nil {
			return &Fault{[]string{"admin-token-file"}, err.Error()}
		}
	}
	if files.isRegular(l.TLSCert) && files.isRegular(l.TLSKey) {
		if _, err := plaintext.KeyPair(l.TLSCert, l.TLSKey); err != nil {
			return &Fault{[]string{"admin-tls-cert", "admin-tls-key"}, err.Error()}
		}
	}
	return nil
}
