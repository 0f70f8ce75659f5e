package geotag

import "slices"

// box is a part of a file (ISO/IEC 14496-12). The zero box is empty, and stands for a missing one.
type box struct {
	name           string
	from, body, to int64
}

// fields reads a box's big-endian numbers in turn.
type fields struct {
	f    *file
	rest []byte
}

func (f *file) fields(b box) *fields { return &fields{f, f.read(b.body, b.to-b.body)} }

func (r *fields) text(bytes int64) (s string) {
	if r.f.check(bytes <= int64(len(r.rest))) {
		s, r.rest = string(r.rest[:bytes]), r.rest[bytes:]
	}
	return s
}

func (r *fields) number(bytes int64) (n int64) {
	for _, b := range []byte(r.text(bytes)) {
		n = n<<8 | int64(b)
	}
	return n
}

// optional reads a number if its flag is set.
func (r *fields) optional(flag, bytes, otherwise int64) int64 {
	if flag == 0 {
		return otherwise
	}
	return r.number(bytes)
}

// version reads a box's version and flags.
func (r *fields) version() int64 { return r.number(4) >> 24 }

// children returns the boxes in a box, after skip bytes of its own. A box that is cut short, or
// bytes that are no box, end with the parent.
func (f *file) children(parent box, skip int64) (all []box) {
	for at := parent.body + skip; at+8 <= parent.to && f.check(f.boxes < maxParts); f.boxes++ {
		r := f.fields(box{body: at, to: min(at+16, parent.to)})
		size := r.number(4)
		b := box{name: r.text(4), from: at, body: at + 8, to: parent.to}
		if size == 1 {
			size, b.body = r.number(8), at+16
		}
		if size >= b.body-at && size <= parent.to-at {
			b.to = at + size
		}
		all, at = append(all, b), b.to
	}
	return all
}

// find follows a path of names from a box.
func (f *file) find(b box, path ...string) box {
	for _, name := range path {
		b = named(f.children(b, 0), name)
	}
	return b
}

// named returns the first box that has one of the names.
func named(all []box, names ...string) box {
	if i := slices.IndexFunc(all, func(b box) bool { return slices.Contains(names, b.name) }); i >= 0 {
		return all[i]
	}
	return box{}
}

// handler returns the kind of content that an hdlr box names.
func (f *file) handler(hdlr box) string {
	if hdlr.to-hdlr.body < 12 {
		return ""
	}
	return string(f.read(hdlr.body+8, 4))
}

// free turns a box into empty space.
func (f *file) free(b box) {
	f.blank(blank{from: b.from + 4, to: b.from + 8, text: "free"})
	f.blank(blank{from: b.body, to: b.to})
}
