apiVersion: v2
name: rookery
description: A Rookery messaging cluster
version: 0.2.0
