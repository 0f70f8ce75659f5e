#!/bin/sh -e
# Makes the files here. Needs Debian's imagemagick, webp, ffmpeg and libimage-exiftool-perl.
convert -size 32x32 xc:white xc:black 'xc:rgb(200,40,90)' +append PNG24:1.png
convert 1.png -flop PNG24:2.png
convert 1.png -background none -extent 96x48 PNG32:clear.png
cwebp -quiet -q 95 1.png -o lossy.webp
cwebp -quiet -q 95 clear.png -o alpha.webp
cwebp -quiet -lossless 1.png -o lossless.webp
img2webp -loop 3 -lossy -q 95 1.png 2.png -o animated.webp
ffmpeg -v error -y -i %d.png -f apng animated.png
convert 1.png -interlace JPEG progressive.jpg
convert 1.png -colorspace CMYK cmyk.jpg
rm 1.png 2.png clear.png
exiftool -q -overwrite_original '-GPSAreaInformation=52.5N 13.4E' '-XMP:City=52.5N 13.4E' ./*.webp ./*.png ./*.jpg
