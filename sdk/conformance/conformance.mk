# One scenario for all SDKs. README.md describes it.

SDKS ?= go typescript $(LANGUAGES)
# Files of web/test/conformance. CI runs the first file for every change, and the other files with --all.
PARTS ?= scenario $(OTHER_PARTS)
OTHER_PARTS := bots failures defaults

.PHONY: sdk-conformance
sdk-conformance: build web/node_modules $(SDKS:%=sdk-%-build) ## one scenario against each of SDKS="go typescript python kotlin dart" (needs Node.js and Chromium)
	cd web && SDKS='$(SDKS)' $(ONLY_LOOPBACK) node --import tsx --test --test-reporter=spec $(PARTS:%=test/conformance/%.ts)

.PHONY: sdk-go-build
sdk-go-build:
	go build -o bin/conformance-go ./sdk/go/conformance

.PHONY: sdk-typescript-build
sdk-typescript-build: web-wasm web/node_modules
