name: rookery
description: The client of the Rookery messaging server, with end-to-end encryption, files and groups.
version: 0.0.0 # make release replaces it
repository: https://github.com/rookery-im/rookery
publish_to: none
environment:
  sdk: ^3.12.0
