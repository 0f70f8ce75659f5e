package push

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Sizes and values of RFC 8188 and RFC 8291.
const (
	saltBytes       = 16
	contentKeyBytes = 16
	nonceBytes      = 12
	lastRecord      = 2 // the byte between the message and its padding
)

// encrypt returns the body of a Web Push request, which has webPushBytes. Each body has its own key pair and salt.
func encrypt(message []byte, to *storepb.WebPushTarget) ([]byte, error) {
	own, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	return seal(message, to, own, salt, webPushBytes)
}

// seal returns a header and one record (RFC 8188, 2), padded to size bytes together.
func seal(message []byte, to *storepb.WebPushTarget, own *ecdh.PrivateKey, salt []byte, size int) ([]byte, error) {
	aead, nonce, err := deriveCipher(to, own, salt)
	if err != nil {
		return nil, err
	}

	public := own.PublicKey().Bytes()
	header := append(make([]byte, 0, size), salt...)
	header = binary.BigEndian.AppendUint32(header, uint32(size))
	header = append(append(header, byte(len(public))), public...)

	record := make([]byte, size-len(header)-aead.Overhead())
	if len(message) >= len(record) {
		return nil, fmt.Errorf("it has %d bytes, and only %d fit", len(message), len(record)-1)
	}
	record[copy(record, message)] = lastRecord
	return aead.Seal(header, nonce, record, nil), nil
}

// deriveCipher follows RFC 8291, 3.4.
func deriveCipher(to *storepb.WebPushTarget, own *ecdh.PrivateKey, salt []byte) (aead cipher.AEAD, nonce []byte, err error) {
	device, err := ecdh.P256().NewPublicKey(to.GetP256Dh())
	if err != nil {
		return nil, nil, err
	}
	shared, err := own.ECDH(device)
	if err != nil {
		return nil, nil, err
	}
	info := "WebPush: info\x00" + string(device.Bytes()) + string(own.PublicKey().Bytes())
	secret, err := hkdf.Key(sha256.New, shared, to.GetAuth(), info, sha256.Size)
	if err != nil {
		return nil, nil, err
	}

	key, keyErr := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", contentKeyBytes)
	nonce, nonceErr := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", nonceBytes)
	block, blockErr := aes.NewCipher(key)
	if err := errors.Join(keyErr, nonceErr, blockErr); err != nil {
		return nil, nil, err
	}
	aead, err = cipher.NewGCM(block)
	return aead, nonce, err
}
