apiVersion: v2
name: rookery
description: A Rookery messaging cluster
version: 0.1.0
