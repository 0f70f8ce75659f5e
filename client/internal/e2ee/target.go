package e2ee

import (
	"github.com/google/uuid"
	"maunium.net/go/mautrix/crypto/goolm/aessha2"
	"maunium.net/go/mautrix/crypto/goolm/crypto"
	"maunium.net/go/mautrix/crypto/goolm/session"
)

// A group's deletion names its target in the clear, so that a device that cannot decrypt it knows what its
// repair may delete. The server learns that id anyway, in tellFormer.
//
// The id is an extra field of the Megolm message, which goolm skips; vodozemac rejects such a message. Clients of release 0.8
// would refuse the id anywhere else in the envelope, and the server would take a message with send.replyTo for an edit.

const (
	// targetPrefix is Megolm's version, then the tag and the length of field 15, which has the id.
	targetPrefix = "\x03\x7a\x10"

	// Megolm's specification fixes these.
	megolmKeysInfo = "MEGOLM_KEYS"
	megolmMACSize  = 8
)

// encryptMegolm returns a Megolm message. It names target, if that is an id.
func encryptMegolm(s *session.MegolmOutboundSession, text []byte, target string) ([]byte, error) {
	ratchet := s.Ratchet.Data // Encrypt advances it
	message, err := s.Ratchet.Encrypt(text, s.SigningKey)
	id, invalid := uuid.Parse(target)
	if err != nil || invalid != nil {
		return message, err
	}

	// The library writes no other fields, and the MAC and the signature must cover this one.
	fields := message[1 : len(message)-megolmMACSize-crypto.Ed25519SignatureSize]
	message = append(append([]byte(targetPrefix), id[:]...), fields...)
	keys, err := aessha2.NewAESSHA2(ratchet[:], []byte(megolmKeysInfo))
	if err != nil {
		return nil, err
	}
	mac, err := keys.MAC(message)
	if err != nil {
		return nil, err
	}
	message = append(message, mac[:megolmMACSize]...)
	signature, err := s.SigningKey.Sign(message)
	return append(message, signature...), err
}
