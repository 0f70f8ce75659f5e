package settings

import (
	"fmt"
	"net"
	"net/mail"
	"strings"

	"golang.org/x/net/idna"
)

func acme() []Setting {
	return []Setting{{
		Name: "acme-domain", Scope: Machine, Doc: "Domains to get certificates for, which turns on TLS for clients and accepts the authority's terms of service. Their port 443 must lead to the listen address (see docs/operators/serving.md)",
		kind: list(func(c *Config) *[]string { return &c.Node.ACME.Domains }, form[string]{"a list of domains such as chat.example.org", certificateDomain, identity}),
	}, {
		Name: "acme-email", Scope: Machine, Doc: "Contact address, given to the authority when the account is created",
		kind: quoted(scalar(func(c *Config) *string { return &c.Node.ACME.Email }, form[string]{"an address such as ops@example.org", emailAddress, identity})),
	}, {
		Name: "acme-directory", Scope: Machine, Doc: "Directory URL of the ACME authority",
		kind: endpoint(func(c *Config) *string { return &c.Node.ACME.Directory }, "an https:// URL", "https"),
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
