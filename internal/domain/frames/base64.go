package frames

import (
	"bytes"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// unwrapBase64 removes escaped line breaks from the values of bytes fields. Android's
// Base64.DEFAULT, Python's encodebytes and the base64 command all write them, and protojson
// counts them when it decides whether a value is padded. The strings in data must be closed.
func unwrapBase64(data []byte, md protoreflect.MessageDescriptor) []byte {
	if !bytes.Contains(data, []byte(`\n`)) {
		return data
	}
	out := make([]byte, 0, len(data))
	var name []byte // the string before this one
	for {
		start := bytes.IndexByte(data, '"')
		if start < 0 {
			return append(out, data...)
		}
		end := stringEnd(data, start)
		between, text := data[:start], data[start+1:end]
		if bytes.Contains(text, []byte(`\n`)) && string(bytes.TrimSpace(between)) == ":" && hasBytesField(md, string(name)) {
			out = append(appendUnwrapped(append(out, data[:start+1]...), text), '"')
		} else {
			out = append(out, data[:end+1]...)
		}
		name, data = text, data[end+1:]
	}
}

func appendUnwrapped(out, text []byte) []byte {
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			out = append(out, text[i])
			continue
		}
		if i++; text[i] != 'n' && text[i] != 'r' {
			out = append(out, '\\', text[i])
		}
	}
	return out
}

// hasBytesField reports whether a bytes field at any depth has the name.
func hasBytesField(md protoreflect.MessageDescriptor, name string) bool {
	for i := range md.Fields().Len() {
		fd := md.Fields().Get(i)
		if fd.Kind() == protoreflect.BytesKind && (fd.JSONName() == name || fd.TextName() == name) ||
			fd.Message() != nil && hasBytesField(fd.Message(), name) {
			return true
		}
	}
	return false
}
