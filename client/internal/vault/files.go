package vault

import (
	"maps"
	"slices"
)

// cachedBytes is the size up to which a file stays in memory after a job, for the next merge.
const cachedBytes = 64 << 10

// failure is why a file cannot be read.
type failure uint8

const (
	none failure = iota
	// missing means that the server does not have it, so it leaves the manifest.
	missing
	// damaged may pass, so the file stays.
	damaged
)

// files moves the vault's own files to and from the server.
type files struct {
	m      *Machine
	cache  map[string][]byte // plaintext, by media id
	failed map[string]failure
	// trash has the uploads that may no longer be needed.
	trash []string
	// replacing is the version that this device's last write named. That write may still succeed
	// for as long as the server has this version.
	replacing *number
}

// read passes each file that can be read to visit. If one cannot, the job begins again, because
// another device may just have replaced the file. If it is still listed then, read skips it.
func (fs *files) read(j *job, wanted []file, visit func(file, []byte), then func()) {
	for i, f := range wanted {
		if plain, ok := fs.cache[f.ID]; ok {
			visit(f, plain)
			continue
		}
		if fs.failed[f.ID] != none {
			continue
		}
		fs.m.call(Call{Download: f.ID, Size: f.Size + sealedExtra}, func(a Answer) {
			switch plain := unseal(f.Key, a.Body, nil); {
			case j.abandoned || a.Code == "rate_limited" || a.Code == "unauthenticated":
				j.fail(unavailable(a.Message))
			case plain != nil:
				fs.cache[f.ID] = plain
				fs.read(j, wanted[i:], visit, then)
			case a.Code == "not_found":
				fs.failed[f.ID] = missing
				j.begin()
			default:
				fs.failed[f.ID] = damaged
				j.begin()
			}
		})
		return
	}
	then()
}

// readSecrets passes on nil if they cannot be read.
func (fs *files) readSecrets(j *job, v *manifest, then func([]byte)) {
	secrets := v.Secrets
	if v.SecretsFile == nil {
		then(secrets)
		return
	}
	fs.read(j, []file{*v.SecretsFile}, func(_ file, plain []byte) { secrets = plain }, func() { then(secrets) })
}

// write uploads each text under a new key, or fails the job.
func (fs *files) write(j *job, texts [][]byte, done []file, then func([]file)) {
	if len(texts) == 0 {
		then(done)
		return
	}
	f := file{Key: random(keySize), Size: len(texts[0])}
	fs.m.call(Call{Upload: seal(f.Key, texts[0], nil)}, func(a Answer) {
		if f.ID = string(a.Body); a.Code != "" {
			j.fail(unavailable(a.Message))
			return
		}
		fs.cache[f.ID], fs.trash = texts[0], append(fs.trash, f.ID)
		fs.write(j, texts[1:], append(done, f), then)
	})
}

// emptyTrash deletes the uploads that are not listed. No write of this device may be able to
// succeed any more. An upload that it misses expires.
func (fs *files) emptyTrash(listed []string) {
	ids := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(fs.trash))), func(id string) bool { return slices.Contains(listed, id) })
	fs.trash, fs.replacing = nil, nil
	var next func(Answer)
	next = func(Answer) {
		if len(ids) > 0 {
			fs.m.call(Call{Method: "DELETE", Path: "/v1/media/" + ids[0]}, next)
			ids = ids[1:]
		}
	}
	next(Answer{})
}

// trim keeps only the small files that v lists in memory.
func (fs *files) trim(v *manifest) {
	var listed []string
	if v != nil {
		listed = v.uploads()
	}
	maps.DeleteFunc(fs.cache, func(id string, plain []byte) bool { return len(plain) > cachedBytes || !slices.Contains(listed, id) })
}
