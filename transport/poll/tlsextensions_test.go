package poll

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"regexp"
	"slices"
	"testing"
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

	hello := binary.BigEndian.AppendUint16(wire.out, extension)
	hello = append(binary.BigEndian.AppendUint16(hello, uint16(len(data))), data...)

	at := recordHeader + messageHeader + 2 + 32 // after the version and the random
	at += 1 + int(hello[at])                    // the session id
	at += 2 + uint16At(hello, at)               // the cipher suites
	at += 1 + int(hello[at])                    // the compression methods

	// The record, the message and its extensions each begin with their length, and end with the hello.
	for _, lengthEnd := range []int{recordHeader, recordHeader + messageHeader, at + 2} {
		binary.BigEndian.PutUint16(hello[lengthEnd-2:], uint16(len(hello)-lengthEnd))
	}
	return hello
}

const messageHeader = 4

func uint16At(b []byte, at int) int { return int(binary.BigEndian.Uint16(b[at:])) }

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

	size := func(record []byte) int { return recordHeader + uint16At(record, 3) }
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

	list := message[messageHeader+2:][:uint16At(message, messageHeader)]
	for ; len(list) > 0; list = list[4+uint16At(list, 2):] {
		types = append(types, binary.BigEndian.Uint16(list))
	}
	return types
}
