# One scenario for all SDKs. README.md describes it.

SDKS ?= go typescript $(LANGUAGES)

.PHONY: sdk-conformance
sdk-conformance: build web/node_modules $(SDKS:%=sdk-%-build) ## one scenario against each of SDKS="go typescript python kotlin dart" (needs Node.js and Chromium)
	cd web && SDKS='$(SDKS)' $(ONLY_LOOPBACK) node --import tsx --test --test-reporter=spec test/conformance/scenario.ts test/conformance/bots.ts test/conformance/failures.ts test/conformance/defaults.ts

.PHONY: sdk-go-build
sdk-go-build:
	go build -o bin/conformance-go ./sdk/go/conformance

.PHONY: sdk-typescript-build
sdk-typescript-build: web-wasm web/node_modules
