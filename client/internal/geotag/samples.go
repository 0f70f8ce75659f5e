package geotag

import (
	"cmp"
	"slices"
)

// span is a range of the file's bytes.
type span struct{ from, to int64 }

// keep notes bytes that a kept track or item refers to. They may lie beyond the end of a file that was cut short.
func (f *file) keep(s span) {
	if f.check(s.from >= 0 && s.from <= s.to && len(f.kept) < maxParts) {
		f.kept = append(f.kept, s)
	}
}

// blankUnused overwrites what nothing refers to in the mdat boxes, which must be in the file's order.
// iOS leaves a draft of the header there, and dashboard cameras their GPS blocks.
func (f *file) blankUnused(mdats []box) {
	used := f.kept
	for _, b := range f.blanks { // these have their new content already
		used = append(used, span{b.from, b.to})
	}
	slices.SortFunc(used, func(a, b span) int { return cmp.Compare(a.from, b.from) })

	var at int64 // all before it is used or overwritten
	for _, mdat := range mdats {
		at = max(at, mdat.body)
		for ; len(used) > 0 && used[0].from < mdat.to; used = used[1:] {
			if at < used[0].from {
				f.blank(blank{from: at, to: used[0].from})
			}
			at = max(at, used[0].to)
		}
		if at < mdat.to {
			f.blank(blank{from: at, to: mdat.to})
		}
	}
}

// eachChunk visits a track's data, which lies in chunks between those of other tracks.
func (f *file) eachChunk(track box, visit func(span)) {
	table := f.children(f.find(track, "mdia", "minf", "stbl"), 0)
	chunks, offsetWidth := named(table, "stco", "co64"), int64(4)
	if chunks.name == "co64" {
		offsetWidth = 8
	}
	offsets, runs := f.fields(chunks), f.fields(named(table, "stsc"))
	offsets.version()
	runs.version()

	samplesFrom := map[int64]int64{} // in each chunk, from this one on
	for n := runs.number(4); n > 0 && f.err == nil; n-- {
		first, samples, _ := runs.number(4), runs.number(4), runs.number(4)
		samplesFrom[first] = samples
	}

	sizeOfNext := f.sampleSizes(track, table)
	var samples int64
	for chunk, last := int64(1), offsets.number(4); chunk <= last && f.err == nil; chunk++ {
		if n, ok := samplesFrom[chunk]; ok {
			samples = n
		}
		from := offsets.number(offsetWidth)
		visit(span{from, from + sizeOfNext(samples)})
	}
}

// sampleSizes returns a function that gives the bytes of a track's next samples.
func (f *file) sampleSizes(track box, table []box) func(samples int64) int64 {
	sizeBox := named(table, "stsz", "stz2")
	sizes := f.fields(sizeBox)
	sizes.version()
	fixedSize, _ := sizes.number(4), sizes.number(4)
	width := int64(4)
	if sizeBox.name == "stz2" {
		fixedSize, width = 0, fixedSize&0xff/8
		f.check(width > 0)
	}

	if fixedSize == 0 {
		return func(samples int64) (size int64) {
			for ; samples > 0 && f.err == nil; samples-- {
				size += sizes.number(width)
			}
			return size
		}
	}
	frames, bytes := int64(1), fixedSize
	if f.handler(f.find(track, "mdia", "hdlr")) == "soun" {
		frames, bytes = f.soundPacket(named(table, "stsd"))
	}
	return func(samples int64) int64 { return max(samples*fixedSize, (samples+frames-1)/frames*bytes) }
}

// soundPacket reads from a sound's description how many frames take how many bytes. QuickTime's
// table may count frames instead of packets, and then gives each the size 1.
func (f *file) soundPacket(descriptions box) (frames, bytes int64) {
	all := f.children(descriptions, 8)
	if !f.check(len(all) > 0) {
		return 1, 0
	}
	r := f.fields(all[0])
	r.text(8) // reserved, and the data reference
	version, _ := r.number(2), r.text(6)
	channels, bits, _ := r.number(2), r.number(2), r.text(8)

	switch isISO := f.fields(descriptions).version() > 0; {
	case version == 1 && !isISO:
		frames, _, bytes = r.number(4), r.number(4), r.number(4)
	case version == 2:
		r.text(28) // the rate, the channels and the format of a sample
		bytes, frames = r.number(4), r.number(4)
	case all[0].name == "ulaw" || all[0].name == "alaw": // their bits are those after decoding
		bytes = channels
	default:
		bytes = channels * bits / 8
	}
	return max(frames, 1), bytes
}

// keepFragments notes the data of a fragmented movie. Each fragment has tables of its own.
func (f *file) keepFragments(top []box) {
	defaultSizes := map[int64]int64{} // by track
	for _, b := range f.children(f.find(named(top, "moov"), "mvex"), 0) {
		if b.name == "trex" {
			r := f.fields(b)
			_, track, _, size := r.version(), r.number(4), r.text(8), r.number(4)
			defaultSizes[track] = size
		}
	}
	for _, fragment := range top {
		if fragment.name != "moof" {
			continue
		}
		end := fragment.from
		for _, b := range f.children(fragment, 0) {
			if b.name == "traf" {
				end = f.keepTrackFragment(f.children(b, 0), fragment.from, end, defaultSizes)
			}
		}
	}
}

// The flags of a tfhd box. Each but the last announces a field.
const (
	hasBase, hasDescription, hasDefaultDuration, hasDefaultSize = 0x1, 0x2, 0x8, 0x10
	baseIsFragment                                              = 0x20000
)

// The flags of a trun box, which announce its fields and those of each sample.
const (
	hasOffset, hasFirstFlags                      = 0x1, 0x4
	hasDuration, hasSize, hasFlags, hasTimeOffset = 0x100, 0x200, 0x400, 0x800
)

// keepTrackFragment notes one track's runs of samples, and returns where they end. By default they
// begin at base, where those of the fragment's previous track end.
func (f *file) keepTrackFragment(all []box, fragment, base int64, defaultSizes map[int64]int64) (end int64) {
	r := f.fields(named(all, "tfhd"))
	flags, track := r.number(4), r.number(4)
	if flags&baseIsFragment != 0 {
		base = fragment
	}
	base = r.optional(flags&hasBase, 8, base)
	r.optional(flags&hasDescription, 4, 0)
	r.optional(flags&hasDefaultDuration, 4, 0)
	defaultSize := r.optional(flags&hasDefaultSize, 4, defaultSizes[track])

	end = base
	for _, b := range all {
		if b.name != "trun" {
			continue
		}
		run := f.fields(b)
		flags, samples := run.number(4), run.number(4)
		if flags&hasOffset != 0 {
			end = base + int64(int32(run.number(4)))
		}
		run.optional(flags&hasFirstFlags, 4, 0)

		from := end
		if flags&hasSize == 0 {
			end, samples = end+samples*defaultSize, 0
		}
		for ; samples > 0 && f.err == nil; samples-- {
			run.optional(flags&hasDuration, 4, 0)
			end += run.number(4)
			run.optional(flags&hasFlags, 4, 0)
			run.optional(flags&hasTimeOffset, 4, 0)
		}
		f.keep(span{from, end})
	}
	return end
}
