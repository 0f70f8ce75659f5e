package store

// FreeBytes is what this process may still write to the file system of dir.
func FreeBytes(dir string) (int64, error) { return freeBytes(dir) }
