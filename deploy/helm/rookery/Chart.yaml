apiVersion: v2
name: rookery
description: A Rookery messaging cluster
# make release replaces both with the release's version.
version: 0.0.0
appVersion: 0.0.0
