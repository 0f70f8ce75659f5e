package poll

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"regexp"
	"slices"
	"testing"

	"golang.org/x/crypto/cryptobyte"
)

// Extension types of RFC 6066, RFC 7301 and RFC 8449.
const maxFragmentLength, protocolNegotiation, recordSizeLimit = 1, 16, 28

// The loop writes records of full size, whatever the handshake has agreed. That is right only
// as long as crypto/tls ignores a client that asks for smaller ones.
func TestNoRecordLimitIsAccepted(t *testing.T) {
	for extension, limit := range map[uint16][]byte{maxFragmentLength: {1}, recordSizeLimit: {2, 0}} { // both mean 512 bytes
		accepted := acceptedExtensions(t, helloWith(extension, limit))
		if !slices.Contains(accepted, protocolNegotiation) {
			t.Fatalf("%v are not the server's extensions", accepted)
		}
		if slices.Contains(accepted, extension) {
			t.Errorf("crypto/tls accepts extension %d, so the loop must obey it or leave such a connection its tls.Conn", extension)
		}
	}
}

// helloWith returns the record of a ClientHello with one more extension.
func helloWith(extension uint16, data []byte) []byte {
	wire := &memoryConn{}
	_ = tls.Client(wire, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}).Handshake() // it fails, because no server answers

	const messageHeader, versionAndRandom = 4, 2 + 32
	body := cryptobyte.String(wire.out[recordHeader+messageHeader:])
	rest := body[versionAndRandom:]
	var skipped, extensions cryptobyte.String
	rest.ReadUint8LengthPrefixed(&skipped)  // the session id
	rest.ReadUint16LengthPrefixed(&skipped) // the cipher suites
	rest.ReadUint8LengthPrefixed(&skipped)  // the compression methods
	beforeExtensions := body[:len(body)-len(rest)]
	rest.ReadUint16LengthPrefixed(&extensions)

	b := cryptobyte.NewBuilder(slices.Clone(wire.out[:recordHeader-2]))
	b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) {
		b.AddUint8(wire.out[recordHeader])
		b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
			b.AddBytes(beforeExtensions)
			b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) {
				b.AddBytes(extensions)
				b.AddUint16(extension)
				b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes(data) })
			})
		})
	})
	return b.BytesOrPanic()
}

// acceptedExtensions returns the types in the EncryptedExtensions with which a server answers a hello.
func acceptedExtensions(t *testing.T, hello []byte) (types []uint16) {
	t.Helper()
	var keyLog bytes.Buffer
	wire := &memoryConn{in: hello}
	config := serverConfig(t, aes128, func(c *tls.Config) { c.KeyLogWriter, c.NextProtos = &keyLog, []string{"http/1.1"} })
	err := tls.Server(wire, config).Handshake() // it fails at the end, because the client sends no Finished
	logged := regexp.MustCompile(`SERVER_HANDSHAKE_TRAFFIC_SECRET \w+ (\w+)`).FindStringSubmatch(keyLog.String())
	if logged == nil {
		t.Fatalf("the server has refused the hello: %v", err)
	}

	size := func(record []byte) int { return recordHeader + int(binary.BigEndian.Uint16(record[3:])) }
	record := wire.out
	for record[0] != dataRecord {
		record = record[size(record):]
	}
	secret, _ := hex.DecodeString(logged[1])
	keys := aes128.keys(secret)
	aead, err := aes128.newAEAD(&keys)
	if err != nil {
		t.Fatal(err)
	}
	message, err := aead.Open(nil, keys.takeNonce(new([nonceLen]byte)), record[recordHeader:size(record)], record[:recordHeader])
	if err != nil {
		t.Fatal(err)
	}

	var list, data cryptobyte.String
	new(cryptobyte.String(message[4:])).ReadUint16LengthPrefixed(&list)
	for kind := uint16(0); list.ReadUint16(&kind) && list.ReadUint16LengthPrefixed(&data); {
		types = append(types, kind)
	}
	return types
}
