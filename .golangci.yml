# golangci-lint v2. A linter is here because it has found bugs, not taste;
# what the house forbids with a reason of its own stands in internal/lint.
version: "2"
linters:
  default: none
  enable:
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - staticcheck
    - unused
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        # Nothing can be done about these, and the error that matters came before.
        - (io.Closer).Close
        - (*net.conn).Close
        - (net.Conn).Close
        - (*os.File).Close
        - (*github.com/rookery-im/rookery/persistence/files.File).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    misspell:
      ignore-rules: [mosquitto] # a program's name
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      # ST1000 and friends: comments and names. ST1003 would rename generated Go.
      checks: ["all", "-ST1000", "-ST1003", "-ST1020", "-ST1021", "-ST1022", "-QF1001", "-QF1008"]
  exclusions:
    generated: strict
    rules:
      # A test that cannot clean up has failed already, or will show it.
      - path: _test\.go|e2e/internal/
        linters: [errcheck]
        text: "Error return value of .*(Close|SetDeadline|SetReadDeadline|SetWriteDeadline|Remove|RemoveAll).* is not checked"
      # A test may ask for the very error that it put in.
      - path: _test\.go|e2e/internal/
        linters: [errorlint]
      # hash.Hash: "it never returns an error".
      - source: "\\bh\\.Write\\("
        linters: [errcheck]
      # System calls return bare numbers.
      - source: "unix\\.E[A-Z]+"
        linters: [errorlint]
formatters:
  enable: [gofmt]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
