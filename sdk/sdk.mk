# The C library and the SDKs on top of it. Each language's own file defines sdk-LANGUAGE-build, -lint and -test.

LANGUAGES := python kotlin dart
LIBRARY_DIR := bin
LIBRARY := $(LIBRARY_DIR)/librookery.$(if $(filter Darwin,$(shell uname -s)),dylib,so)

# A package that holds the library must hold the licences of its modules.
library-licences = CGO_ENABLED=1 deploy/licences $(1) ./cmd/librookery

##@ The C library, and the SDKs for Python, Kotlin and Dart

.PHONY: lib
lib: ## the C library and its header in bin/ (needs a C compiler)
	CGO_ENABLED=1 go build -buildmode=c-shared -buildvcs=false -ldflags '-s -w' -o $(LIBRARY) ./cmd/librookery
	@rm -f $(LIBRARY_DIR)/librookery.h && cp sdk/c/rookery.h $(LIBRARY_DIR)/

.PHONY: sdk-generate
sdk-generate: ## write the SDKs' types from sdk/schema/schema.yaml and docs/openapi.yaml
	go run ./sdk/generate
	go run ./sdk/generate/openapi

.PHONY: sdk-build sdk-lint sdk-test
sdk-build: $(LANGUAGES:%=sdk-%-build) ## the Python, Kotlin and Dart packages (needs micromamba)
sdk-lint: $(LANGUAGES:%=sdk-%-lint) ## their linters and type checkers
sdk-test: sdk-c-test $(LANGUAGES:%=sdk-%-test) sdk-conformance ## their tests, and the conformance scenario of all SDKs

include $(wildcard sdk/*/*.mk)
