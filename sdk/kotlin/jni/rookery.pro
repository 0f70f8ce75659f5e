# JNI finds these methods by their names.
-keep class im.rookery.Library { native <methods>; }
