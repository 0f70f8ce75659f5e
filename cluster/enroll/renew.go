package enroll

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
)

const (
	certificateLife = 90 * 24 * time.Hour
	renewBefore     = 60 * 24 * time.Hour
	// checkEvery is short, because timers do not run while a machine is suspended.
	checkEvery = time.Minute
	firstRetry = 500 * time.Millisecond
)

// Run keeps this node's credentials up to date until the context ends.
func (s *Service) Run(ctx context.Context) {
	for retry := firstRetry; ; {
		wait := checkEvery
		if err := s.renew(ctx); err != nil && ctx.Err() == nil {
			if retry > firstRetry { // the first attempt may come before gossip has found a node
				s.cfg.Log.Warn("cannot renew this node's certificate; retrying", "expires", s.Cert.Expires(), "err", err)
			}
			wait, retry = retry, min(2*retry, checkEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

// renew replaces a certificate that is due. After a change of roles it then fetches or deletes the
// CA's key. The certificate comes first, because the cluster learns of new roles over a link.
func (s *Service) renew(ctx context.Context) error {
	dir := s.cfg.Dir
	if time.Until(s.Cert.Expires()) < renewBefore {
		resp, err := s.nextCertificate(ctx, false)
		if err != nil {
			return err
		}
		if err := dir.Write(map[string][]byte{CertFile: resp.Cert}); err != nil {
			return err
		}
		if _, err := s.Cert.Reload(); err != nil {
			return err
		}
		s.cfg.Log.Info("renewed this node's certificate", "expires", s.Cert.Expires())
	}
	if s.cfg.Data && s.authority.Load() != nil || !s.cfg.Data && !dir.Has(CAKeyFile) {
		return nil
	}
	resp, err := s.nextCertificate(ctx, s.cfg.Data)
	if err != nil {
		return err
	}
	if !s.cfg.Data {
		return dir.remove(CAKeyFile) // the response proves that another node has it
	}
	if err := dir.Write(map[string][]byte{CAKeyFile: resp.CAKey}); err != nil {
		return err
	}
	return s.loadAuthority()
}

// nextCertificate signs a certificate for this node's key, or has a data node do so.
func (s *Service) nextCertificate(ctx context.Context, withCAKey bool) (resp response, err error) {
	own, err := plaintext.KeyPair(s.cfg.Dir.Path(CertFile), s.cfg.Dir.Path(KeyFile))
	if err != nil {
		return resp, err
	}
	if authority := s.authority.Load(); authority != nil {
		resp.Cert, err = authority.Certify(s.Cert.Node, own.Leaf.PublicKey, time.Now().Add(certificateLife))
		return resp, err
	}
	s.trust.catchUp()
	nodes := s.dataNodes()
	return ask(ctx, nodes.peers, pinned(s.fingerprint, nodes.pins, own), request{Data: withCAKey})
}
