package store

import (
	"os"
	"slices"
	"syscall"
	"unsafe"
)

// resident reports whether the bytes from start to end of a mapped file are in the page cache.
func resident(mapped []byte, start, end int) bool {
	var pages [256]byte
	size := os.Getpagesize()
	for start -= start % size; start < end; start += len(pages) * size {
		n := min(end-start, len(pages)*size)
		_, _, errno := syscall.Syscall(syscall.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[start])), uintptr(n), uintptr(unsafe.Pointer(&pages)))
		if errno == 0 && slices.ContainsFunc(pages[:(n+size-1)/size], func(state byte) bool { return state&1 == 0 }) {
			return false
		}
	}
	return true
}
