package picture

import (
	"image"
	"image/draw"
	"math"
)

// A panorama or a long screenshot keeps legibleSide on its short side, up to a length of longestSide.
const legibleSide, longestSide = 1080, 30_000

// sentSize returns the size to which an image is reduced.
func sentSize(size image.Point) image.Point {
	short, long := float64(min(size.X, size.Y)), float64(max(size.X, size.Y))
	return scaled(size, min(max(MaxSide/long, legibleSide/short), longestSide/long))
}

// scaled never enlarges.
func scaled(size image.Point, by float64) image.Point {
	side := func(n int) int { return max(1, int(math.Round(float64(n)*min(by, 1)))) }
	return image.Pt(side(size.X), side(size.Y))
}

// fit shrinks an image to a size, and then turns it upright by its EXIF orientation. Each pixel is
// the mean of the area that it covers. It works row by row, because the scalers of x/image skip
// pixels or need hundreds of megabytes for one photo.
func fit(img image.Image, size image.Point, orientation int) image.Image {
	from := img.Bounds()
	if size == from.Size() && orientation == 1 {
		return img
	}
	to := image.NewRGBA(image.Rectangle{Max: size})
	if orientation >= 5 {
		to.Rect, to.Stride = image.Rect(0, 0, size.Y, size.X), 4*size.Y
	}
	row := image.NewRGBA(image.Rect(0, 0, from.Dx(), 1))
	narrow, sums := make([][4]int64, size.X), make([][4]int64, size.X)
	area := int64(from.Dx()) * int64(from.Dy())
	// A row of the source is size.Y units high, and one of the result from.Dy().
	next, left := from.Min, 0
	for y := range size.Y {
		clear(sums)
		for need := from.Dy(); need > 0; {
			if left == 0 {
				draw.Draw(row, row.Rect, img, next, draw.Src)
				shrinkRow(narrow, row.Pix)
				next.Y, left = next.Y+1, size.Y
			}
			part := min(need, left)
			for x := range sums {
				for c := range 4 {
					sums[x][c] += int64(part) * narrow[x][c]
				}
			}
			need, left = need-part, left-part
		}
		for x := range sums {
			pixel := to.Pix[uprightOffset(to, x, y, orientation):]
			for c, sum := range sums[x] {
				pixel[c] = uint8((sum + area/2) / area)
			}
		}
	}
	return to
}

// shrinkRow sets each sum to the mean of the pixels that it covers, times the row's width.
func shrinkRow(sums [][4]int64, pixels []uint8) {
	width, left := int64(len(pixels)/4), int64(len(sums))
	for x := range sums {
		var r, g, b, a int64
		for need := width; need > 0; {
			if left == 0 {
				pixels, left = pixels[4:], int64(len(sums))
			}
			part := min(need, left)
			r, g, b, a = r+part*int64(pixels[0]), g+part*int64(pixels[1]), b+part*int64(pixels[2]), a+part*int64(pixels[3])
			need, left = need-part, left-part
		}
		sums[x] = [4]int64{r, g, b, a}
	}
}

func uprightOffset(to *image.RGBA, x, y, orientation int) int {
	if orientation >= 5 {
		x, y = y, x
	}
	turn := (orientation - 1) % 4
	if turn == 1 || turn == 2 {
		x = to.Rect.Dx() - 1 - x
	}
	if turn >= 2 {
		y = to.Rect.Dy() - 1 - y
	}
	return to.PixOffset(x, y)
}
