package picture

import (
	"encoding/binary"
	"image"
	"math"
)

// printed reduces a CMYK image, and converts it to the sRGB colours that its inks have by the
// profile. Without a usable profile it leaves the image to the plain formula of package color.
func printed(inks *image.CMYK, profile []byte) image.Image {
	table := readInkTable(profile)
	if table == nil {
		return inks
	}
	// fit treats all four channels alike.
	img := fit(&image.RGBA{Pix: inks.Pix, Stride: inks.Stride, Rect: inks.Rect}, sentSize(inks.Rect.Size()), 1).(*image.RGBA)
	// The darkest ink becomes the screen's black.
	black := min(linearRGB([3]float64{table.lab([]uint8{255, 255, 255, 255})[0]})[1], 0.1)
	var encoded [4096]uint8
	for i := range encoded {
		v := float64(i) / float64(len(encoded)-1)
		encoded[i] = toByte(255 * min(12.92*v, max(1.055*math.Pow(v, 1/2.4)-0.055, 0.04045)))
	}
	for pixel := img.Pix; len(pixel) >= 4; pixel = pixel[4:] {
		for c, v := range linearRGB(table.lab(pixel)) {
			pixel[c] = encoded[int(min(max((v-black)/(1-black), 0), 1)*float64(len(encoded)-1)+0.5)]
		}
		pixel[3] = 255
	}
	return img
}

// inkTable is an ICC lut8Type or lut16Type from CMYK to Lab, with values from 0 to 1.
type inkTable struct {
	in, grid, out []float64 // a curve for each ink, the grid, and a curve for each result
	points        int       // along each axis of the grid
	scale         float64   // of the results
}

func readInkTable(profile []byte) *inkTable {
	tag := profileTag(profile, "A2B0")
	if len(tag) < 52 || string(profile[16:24]) != "CMYKLab " || tag[8] != 4 || tag[9] != 3 || tag[10] < 2 || tag[10] > 64 {
		return nil
	}
	t := &inkTable{points: int(tag[10]), scale: 1}
	in, out := 256, 256
	var values []float64
	switch string(tag[:4]) {
	case "mft1":
		for _, v := range tag[48:] {
			values = append(values, float64(v)/0xff)
		}
	case "mft2":
		in, out, t.scale = int(binary.BigEndian.Uint16(tag[48:])), int(binary.BigEndian.Uint16(tag[50:])), float64(0xffff)/0xff00
		for rest := tag[52:]; len(rest) >= 2; rest = rest[2:] {
			values = append(values, float64(binary.BigEndian.Uint16(rest))/0xffff)
		}
	}
	grid := 3 * t.points * t.points * t.points * t.points
	if min(in, out) < 2 || len(values) < 4*in+grid+3*out {
		return nil
	}
	t.in, t.grid, t.out = values[:4*in], values[4*in:][:grid], values[4*in+grid:][:3*out]
	return t
}

// locate returns the last of n evenly spaced points before v, and v's share of the way to the next.
func locate(v float64, n int) (int, float64) {
	i := min(int(v*float64(n-1)), n-2)
	return i, v*float64(n-1) - float64(i)
}

// curve interpolates in one of several curves of n points.
func curve(all []float64, which, n int, v float64) float64 {
	i, share := locate(v, n)
	return all[which*n+i]*(1-share) + all[which*n+i+1]*share
}

func (t *inkTable) lab(inks []uint8) (lab [3]float64) {
	// Each ink doubles the corners of the grid's cell.
	corners, weights := [16]int{}, [16]float64{1}
	for ink := range 4 {
		i, share := locate(curve(t.in, ink, len(t.in)/4, float64(inks[ink])/255), t.points)
		for k, n := 0, 1<<ink; k < n; k++ {
			corners[k] = corners[k]*t.points + i
			corners[n+k], weights[n+k], weights[k] = corners[k]+1, weights[k]*share, weights[k]*(1-share)
		}
	}
	for c := range lab {
		for k, corner := range corners {
			lab[c] += weights[k] * t.grid[3*corner+c]
		}
		lab[c] = t.scale * curve(t.out, c, len(t.out)/3, lab[c])
	}
	return [3]float64{100 * lab[0], 255*lab[1] - 128, 255*lab[2] - 128}
}

// linearRGB converts CIE Lab under D50 to linear sRGB.
func linearRGB(lab [3]float64) [3]float64 {
	cube := func(v float64) float64 {
		if v > 6.0/29 {
			return v * v * v
		}
		return (v - 4.0/29) * 108 / 841
	}
	l := (lab[0] + 16) / 116
	x, y, z := 0.9642*cube(l+lab[1]/500), cube(l), 0.8249*cube(l-lab[2]/200)
	return [3]float64{3.1339*x - 1.6169*y - 0.4906*z, -0.9788*x + 1.9161*y + 0.0335*z, 0.0719*x - 0.2290*y + 1.4052*z}
}
