// Package crashes contains tests of which data survives kill -9, power cuts, full and failing disks, flipped bits
// and a wrong clock. The tests use the history package to check what the clients saw, and the faultfs package to
// simulate a faulty disk.
package crashes
