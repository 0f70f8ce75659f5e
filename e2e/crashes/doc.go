// Package crashes tests what a node keeps through kill -9, power cuts, full and failing disks, flipped bits
// and a wrong clock. Package history checks what the clients saw, and package faultfs is the faulty disk.
package crashes
