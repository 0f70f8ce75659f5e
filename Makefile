# What a contributor and CI run. `make run` and `make test` need Go and nothing
# else; the other targets fetch what they need, by exact version, into the user's
# cache directory, where every checkout shares it.

DATA   ?= ./data
LISTEN ?= 127.0.0.1:8080
ADMIN  ?= 127.0.0.1:9090
# Opens registration for one run, unless the caller has settings that the flag would override.
OPEN   := $(if $(ROOKERY_REGISTRATION)$(ROOKERY_CONFIG)$(ROOKERY_PUBLIC_URL),,--registration open)

# Exact versions: the same verdict here, in CI and in a year.
GOLANGCI_VERSION  := v2.15.0
BUF_VERSION       := v1.75.0
PROTOC_GEN_GO_VERSION := v1.36.12
VTPROTO_VERSION   := v0.6.1-0.20250313105119-ba97887b0a25
BENCHSTAT_VERSION := v0.0.0-20260908200009-22c9c6c9d4da
MINIO_VERSION     := 2025.01.20.14.49.07
NTFY_VERSION      := 2.21.0
PEBBLE_VERSION    := v2.10.3
WASM_GO_VERSION   := go1.26.8
HELM_VERSION      := 4.2.0
COMPOSE_VERSION   := 5.5.1
SHELLCHECK_VERSION := 0.11.0
ACTIONLINT_VERSION := 1.7.12
GOVULNCHECK_VERSION := v1.10.0

TOOLS    ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/rookery/tools
GOLANGCI := $(TOOLS)/golangci-lint-$(GOLANGCI_VERSION)
# buf finds its plugin by name, so every version of the generators has a folder of its own.
GENERATORS := $(TOOLS)/buf-$(BUF_VERSION)-$(PROTOC_GEN_GO_VERSION)-$(VTPROTO_VERSION)

BENCHSTAT := $(TOOLS)/benchstat-$(BENCHSTAT_VERSION)
MINIO     := $(TOOLS)/minio-$(MINIO_VERSION)
NTFY      := $(TOOLS)/ntfy-$(NTFY_VERSION)
PEBBLE    := $(TOOLS)/pebble-$(PEBBLE_VERSION)
DEPLOY_CONDA  := $(TOOLS)/deploy-$(HELM_VERSION)-$(COMPOSE_VERSION)
DEPLOY_DEBIAN := $(TOOLS)/deploy-debian
SCRIPT_LINTERS := $(TOOLS)/script-linters-$(SHELLCHECK_VERSION)-$(ACTIONLINT_VERSION)
GOVULNCHECK    := $(TOOLS)/govulncheck-$(GOVULNCHECK_VERSION)

# The python3 on the PATH may be another one, which does not see Debian's packages.
DEBIAN_PYTHON := /usr/bin/python3

COMMIT = $(shell git describe --always --dirty --exclude '*' 2>/dev/null)
CROSS ?= linux/arm64 darwin/arm64 freebsd/amd64 windows/amd64
PLATFORMS ?= linux/amd64 $(CROSS)
VERSION ?= $(shell deploy/version)

FUZZTIME ?= 2000x
SEEDS    ?= 120
BASE     ?= HEAD
COUNT    ?= 6
BENCH    ?= .
PACKAGES ?=
TESTS    ?=
E2E_FLAGS ?=
E2E_WITHOUT ?=
REPEAT_SECONDS ?= 180

# The race detector would only slow these packages: they run in one goroutine, or only read fixtures.
NO_RACE := actors/user|actors/group|actors/group/channel|actors/group/grouplog|actors/history|actors/host|actors/host/internal/.*|cluster/control|client/internal/core|client/internal/e2ee|client/internal/vault|e2e/sim|e2e/costs|e2e/formats|internal/lint|sdk/generate|sdk/generate/openapi

# These tests put a real server under load or faults, and need it to keep up. make test leaves them to make realtime.
REALTIME := ^Test(Bench|Chaos|People)
REALTIME_PACKAGES = $(sort $(dir $(addprefix ./,$(shell git grep -lE --no-index --exclude-standard '^func $(REALTIME:^%=%)' -- '*_test.go'))))

# The end-to-end subjects need more than Go, so only make e2e and its long runs include them.
# GO_ONLY is every other package, without the code that the subjects share.
E2E_SUBJECTS = $(sort $(patsubst %/,./%,$(dir $(shell grep -l 'harness\.Main' e2e/*/*_test.go))))
LIST_GO_ONLY = go list -e ./... | grep -Ev '/e2e/($(subst $() ,|,$(notdir $(E2E_SUBJECTS)))|internal)(/|$$)'
GO_ONLY = $$($(LIST_GO_ONLY))

# Many tests wait for timers or the disk, so more of them run at once than there are cores.
AT_ONCE ?= $(shell echo $$(($$(getconf _NPROCESSORS_ONLN) + 2)))

# Go compiles a package again for each combination of these settings, so every target has the same.
# Without paths in them, compiled packages are also shared by every checkout.
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
export CGO_ENABLED := 0

# Randomized tests have the same seeds in every run, and only the long runs draw new ones.
# The property tests' library reads a variable of its own, which Go's cache of results does not notice.
export TEST_SEED := $(or $(TEST_SEED),$(if $(filter torture%,$(MAKECMDGOALS)),$(shell date +%s),1))
export RAPID_SEED := $(TEST_SEED)
UNCACHED = $(if $(filter-out 1,$(TEST_SEED)),-count=1)

# make lint runs go vet, so the tests need not.
GO_TEST = go test -vet=off -p $(AT_ONCE) -parallel $(AT_ONCE) $(UNCACHED) $(if $(TESTS),-run '$(value TESTS)')

.DEFAULT_GOAL := help

##@ Every day

# A line "##@ NAME" puts the targets that follow it under that heading, also in an included file.
# The argument is how many headings to list, or 0 for all.
list_targets = awk -F ':.*\#\# ' -v most=$(1) '/^\#\#@ / {group = substr($$0, 5); if (!(group in targets)) order[++groups] = group} \
	/^[a-z0-9-]+:.*\#\# / {targets[group] = targets[group] sprintf("  make %-17s %s\n", $$1, $$2)} \
	END {for (i = 1; i <= (most ? most : groups); i++) printf "%s%s\n%s", (i > 1 ? "\n" : ""), order[i], targets[order[i]]}' $(MAKEFILE_LIST)

.PHONY: help
help:
	@$(call list_targets,1)

.PHONY: build
build: ## one static binary at bin/rookery
	go build -ldflags '-X github.com/rookery-im/rookery/internal/version.commit=$(COMMIT)' -o bin/rookery ./cmd/rookery

.PHONY: run
run: build ## start a node with its data in ./data; on loopback, anyone may register
	bin/rookery serve --data $(DATA) --listen $(LISTEN) --admin $(ADMIN) $(if $(filter 127.0.0.1:% localhost:% [::1]:%,$(LISTEN)),$(OPEN))

.PHONY: cluster
cluster: build ## start three nodes on this machine, with their data in ./data/1, 2 and 3
	@scripts/cluster bin/rookery $(DATA) $(OPEN)

.PHONY: quick
quick: ## the tests that start no process, with fewer seeds; takes PACKAGES and TESTS too
	$(GO_TEST) -short $(or $(PACKAGES),$(GO_ONLY))

.PHONY: test
test: ## the tests that need only Go, and no quiet machine; PACKAGES=./actors/user TESTS=TestName chooses some
	$(GO_TEST) $(if $(TESTS),,-skip '$(REALTIME)') $(or $(PACKAGES),$(GO_ONLY))

.PHONY: cover
cover: ## make test and make realtime with coverage, as a page in bin/cover.html
	@mkdir -p bin
	$(GO_TEST) -coverprofile bin/cover.out $(or $(PACKAGES),$(GO_ONLY))
	@sed '/\.pb\.go:/d' bin/cover.out >bin/cover-written.out
	go tool cover -html bin/cover-written.out -o bin/cover.html
	@go tool cover -func bin/cover-written.out | awk 'END {print "bin/cover.html: the tests run", $$NF, "of the statements, generated code aside"}'

.PHONY: fmt
fmt: ## format every Go file
	@gofmt -w $$(git ls-files --cached --others --exclude-standard '*.go')

# cgo writes the checkout's path into the files that the linter reads, and with -trimpath all
# checkouts share them in Go's cache. A harmless flag that depends on the path keeps them apart.
OWN_CGO_FILES = -gcflags=./cmd/librookery=-D=$(firstword $(shell pwd | cksum))

.PHONY: lint
lint: format-check vet $(GOLANGCI) ## gofmt, go vet, golangci-lint
	$(GOLANGCI) run ./...
	CGO_ENABLED=1 GOFLAGS="$(GOFLAGS) $(OWN_CGO_FILES)" $(GOLANGCI) run ./cmd/librookery
	$(GOLANGCI) run --build-tags e2e,deploy ./e2e/deploy/... ./bench/hostile
	cd bench/peers && $(GOLANGCI) run ./...

.PHONY: help-all
help-all: ## list all targets, also those for more tests, generated code, the web app, the SDKs and packages
	@$(call list_targets,0)

##@ More tests

.PHONY: realtime
realtime: ## the tests that need a real server to keep up, one package at a time
	$(GO_TEST) -p 1 $(if $(TESTS),,-run '$(REALTIME)') $(or $(PACKAGES),$(REALTIME_PACKAGES))

.PHONY: repeat
repeat: ## repeat the tests that have changed since BASE=rev beside busy loops, for at most REPEAT_SECONDS=180
	.ci/repeat $(BASE) $(REPEAT_SECONDS) '$(REALTIME)'

# grep's arguments that choose the packages.
RACE_FILTER ?= .

.PHONY: race
race: ## make test and make realtime under the race detector (needs a C compiler)
	CGO_ENABLED=1 go test -race -vet=off -p $(AT_ONCE) $$($(LIST_GO_ONLY) | grep -Ev '/($(NO_RACE))$$' | grep -E $(RACE_FILTER))

.PHONY: race-cluster
race-cluster: ## crashes and cluster faults with 1 and 4 loops under the race detector (root, /dev/fuse, iproute2, a C compiler)
	CGO_ENABLED=1 go build -race -o bin/rookery-race ./cmd/rookery
	rm -rf bin/races && mkdir bin/races
	for loops in 1 4; do \
		ROOKERY_BIN="$(CURDIR)/bin/rookery-race" ROOKERY_LOOPS=$$loops ROOKERY_SHARDS=8 GORACE='log_path="$(CURDIR)/bin/races/node"' \
		go test -p 1 -timeout 1h -v -run "^Test(Crashes|ClusterCampaign)$$/^loops=$$loops$$" $(E2E_FLAGS) ./e2e/crashes ./e2e/failover || exit 1; \
	done
	! grep -rh '' bin/races

.PHONY: simulate
simulate: ## a simulated cluster, faults and all, with SEEDS=120 seeds from TEST_SEED=1 on
	.ci/simulate $(SEEDS) $(TEST_SEED)

.PHONY: mutants
mutants: ## prove that tests catch the bugs in e2e/mutants (MUTANTS="NAME..." for some)
	.ci/mutants $(MUTANTS)

.PHONY: fuzz-short
fuzz-short: ## every fuzzer for a moment (FUZZTIME=2000x)
	.ci/fuzz $(FUZZTIME)

# The subjects build these themselves. Building them first keeps that work from slowing tests that already run.
.PHONY: e2e-setup
e2e-setup: build e2e/agents/node_modules web/node_modules

# The tests mostly wait, so two subjects run at once, each with four tests.
.PHONY: e2e
e2e: e2e-setup ## the real binary, other people's clients, and kill -9; PACKAGES=./e2e/backup TESTS=TestName chooses some
	$(GO_TEST) -p 2 -parallel 4 -timeout 1h $(E2E_FLAGS) $(filter-out $(E2E_WITHOUT),$(or $(PACKAGES),$(E2E_SUBJECTS)))

.PHONY: hostile
hostile: build ## the real binary against attackers: its memory stays bounded
	go test -tags e2e -count=1 -timeout 30m $(E2E_FLAGS) ./bench/hostile

SESSIONS ?= 1000000
LOOPS    ?= 1
DURING   ?= 1m
ACCOUNTS ?= bin/million-accounts

.PHONY: million
million: build ## one node with SESSIONS=1000000 browsers on simulated sockets (TLS=1 LOOPS=2 DURING=10m MILLION_FLAGS=...; Linux)
	bin/rookery bench browsers --sessions $(SESSIONS) --tls=$(or $(TLS),0) --serve-flag --loops=$(LOOPS) --during $(DURING) \
		--accounts '$(ACCOUNTS)' --json bin/million.json --html bin/million.html $(MILLION_FLAGS)

.PHONY: bench-compare
bench-compare: $(BENCHSTAT) ## Go benchmarks of this tree against BASE=rev (BENCH=regexp PACKAGES="./a ./b")
	.ci/bench-compare $(BENCHSTAT) $(BASE) $(COUNT) '$(BENCH)' $(PACKAGES)

##@ Long runs

# TORTURE_PERCENT shortens the long runs: each count becomes this percentage of itself, rounded up.
TORTURE_PERCENT ?= 100
scaled = $$((($(1) * $(TORTURE_PERCENT) + 99) / 100))

.PHONY: torture
torture: torture-test torture-node ## the next two, a large encrypted group in the TypeScript SDK, and more seeds for its model of a chat
	ROOKERY_TORTURE=1 $(MAKE) web-sdk-test web-app-test

.PHONY: torture-test
torture-test: build ## unit tests, simulation, fuzzers and hostile clients with their long counts
	ROOKERY_TORTURE=1 go test -count=1 -timeout 1h $(GO_ONLY)
	.ci/simulate $(call scaled,2000) $(TEST_SEED)
	.ci/fuzz $(call scaled,50000)x
	ROOKERY_TORTURE=1 go test -tags e2e -count=1 -timeout 1h ./bench/hostile

.PHONY: torture-node
torture-node: e2e-setup ## faults injected into one real node, for an hour or two (root, /dev/fuse, Node.js)
	E2E_ROUNDS=$(call scaled,1000) E2E_CUTS=$(call scaled,3000) E2E_FLIPS=$(call scaled,3000) E2E_RESTORES=$(call scaled,100) \
	E2E_DISK_ROUNDS=$(call scaled,25) E2E_CLOCK_ROUNDS=$(call scaled,25) E2E_PAUSE=30 \
	go test -p 1 -timeout 4h -v -run 'RestoreCampaign|Crashes|PowerCuts|Disk|Paused|Clock|Flips' $(E2E_FLAGS) $(E2E_SUBJECTS)

.PHONY: torture-cluster
torture-cluster: build ## mixed faults injected into a real cluster, for an hour or two (root, /dev/fuse, iproute2)
	ROOKERY_TORTURE=1 E2E_FAULTS=$(call scaled,500) E2E_CLUSTER_ROUNDS=$(call scaled,100) E2E_CUT_ROUNDS=$(call scaled,100) \
	go test -p 1 -timeout 4h -v -run 'TestCluster' $(E2E_FLAGS) $(E2E_SUBJECTS)

##@ Static checks

.PHONY: vet
vet: ## go vet, also on the tests that have a build tag
	go vet ./...
	CGO_ENABLED=1 go vet ./cmd/librookery
	go vet -tags e2e,deploy ./e2e/deploy/... ./bench/hostile
	go vet -C bench/peers ./...

.PHONY: format-check
format-check: ## fail if a Go file is not formatted
	@files=$$(git ls-files --cached --others --exclude-standard '*.go') || exit 1; \
	unformatted=$$(gofmt -l $$files); \
	if [ -n "$$unformatted" ]; then echo "not formatted (make fmt):"; echo "$$unformatted"; exit 1; fi

.PHONY: script-lint
script-lint: $(SCRIPT_LINTERS) ## ShellCheck on the shell scripts, and actionlint on GitHub's workflows (needs micromamba)
	git grep -lIE --untracked '^#!(/bin/sh|/usr/bin/env bash)$$' -- ':!*.md' ':!*.go' | xargs $(SCRIPT_LINTERS)/bin/shellcheck
	PATH="$(SCRIPT_LINTERS)/bin:$$PATH" actionlint

.PHONY: govulncheck
govulncheck: $(GOVULNCHECK) ## look up known vulnerabilities in the Go code that we call (needs the internet)
	$(GOVULNCHECK) ./...

.PHONY: npm-audit
npm-audit: ## the same for the npm packages (needs the internet)
	cd web && npm audit
	cd e2e/agents && npm audit

##@ Generated code and the manual

.PHONY: proto
proto: $(GENERATORS) ## lint the schemas and generate their Go code
	PATH="$(GENERATORS):$$PATH" buf lint
	PATH="$(GENERATORS):$$PATH" buf generate
	PATH="$(GENERATORS):$$PATH" buf generate --template buf.gen.store.yaml

.PHONY: docs
docs: ## write the generated pages of docs/reference: settings, commands, metrics, errors and REST
	go test ./node/settings ./cmd/rookery ./internal/domain/fault ./sdk/generate/openapi -count=1 -run '^TestDocsAreCurrent$$' -update

.PHONY: site
site: ## build the manual as a web site in bin/site (needs Debian's mkdocs and mkdocs-material)
	@.ci/packages mkdocs mkdocs-material
	$(DEBIAN_PYTHON) -B -m mkdocs build --strict

##@ The web app and the TypeScript SDK

.PHONY: web-build
web-build: web-wasm web/node_modules ## build the web app and the operator's page into transport/*/dist, which are committed (needs Node.js)
	cd web/app && npx vite build
	cd web/operator && npx vite build

.PHONY: web-lint
web-lint: web/node_modules ## ESLint and a check for import cycles on all of web/, tsc on its source, and Prettier on the model of a chat (needs Node.js)
	cd web && npx prettier --check "client/{src,test}/chats/**/*.ts" client/test/chat*.test.ts
	cd web && npx depcruise --output-type err-long .
	cd web && npx eslint --max-warnings 0 .
	cd web && for project in */tsconfig.json; do npx tsc -p $$project || exit 1; done
	web/node_modules/.bin/eslint --max-warnings 0 --config web/eslint.config.js --rule 'no-undef: off' examples/marketplace examples/react examples/expo
	web/node_modules/.bin/tsc -p examples/marketplace

.PHONY: web-app-test
web-app-test: web/node_modules ## the unit tests of the web app and of the model of a chat (needs Node.js)
	cd web && node --import tsx --test $$(find app/src worker/test client/test/chats operator/src -name '*.test.ts')

.PHONY: web-test
web-test: web-sdk-test web-browser-test ## the next two (needs Node.js and Chromium)

.PHONY: web-sdk-test
web-sdk-test: build web-wasm web/node_modules ## the TypeScript SDK, alone and against real nodes
	cd web && node --import tsx --test --test-concurrency=2 --test-timeout=900000 client/test/*.test.ts

.PHONY: expo-test
expo-test: build web/node_modules ## install and export examples/expo, and run it with the SDK in Hermes (needs Node.js, on x86-64 Linux or macOS)
	cd web && node --import tsx --test --test-reporter=spec test/expo/*.test.ts

# A network namespace that has only loopback keeps the packets of a call on this machine.
ONLY_LOOPBACK = $(if $(filter Linux,$(shell uname -s)),unshare --map-root-user --net sh -c 'ip link set lo up && exec "$$@"' sh)

.PHONY: marketplace
marketplace:
	go build -o bin/marketplace ./examples/marketplace

# Files of web/. CI runs the main ones for every change, and the others with --all.
WEB_TESTS ?= test/*.test.ts
MAIN_WEB_TESTS  := $(patsubst %,test/%.test.ts,app element encryption invitation upgrade)
OTHER_WEB_TESTS := $(filter-out $(MAIN_WEB_TESTS),$(patsubst web/%,%,$(wildcard web/test/*.test.ts)))

.PHONY: web-browser-test
web-browser-test: build marketplace web-wasm web/node_modules ## the web app in Chromium, as the binary serves it (on Linux, needs iproute2, coturn and user namespaces)
	.ci/released >/dev/null # builds the last release, which the tests could not do without a network
	cd web && $(ONLY_LOOPBACK) node --import tsx --test --test-concurrency=2 --test-reporter=spec $(WEB_TEST_FLAGS) $(WEB_TESTS)

.PHONY: other-browsers
other-browsers: build web/node_modules ## one journey through the web app in WebKit and in Firefox (needs the Debian packages in .ci/step)
	cd web && $(ONLY_LOOPBACK) node --import tsx --test --test-reporter=spec $(WEB_TEST_FLAGS) test/other-browsers/*.test.ts

# The module is committed only as part of the app's build. These settings make its bytes the same everywhere.
WASM    := web/client/wasm
WASM_GO := GOTOOLCHAIN=$(WASM_GO_VERSION) GOOS=js GOARCH=wasm GOWASM= GOEXPERIMENT= go

.PHONY: web-wasm
web-wasm: $(WASM)/e2ee.wasm.gz ## compile the encryption core for the TypeScript SDK

$(WASM)/e2ee.wasm.gz: $(filter-out %_test.go,$(wildcard client/internal/e2ee/*.go client/internal/wasm/*.go client/internal/vault/*.go)) go.mod Makefile
	@mkdir -p $(WASM)
	root=$$($(WASM_GO) env GOROOT) && { echo '/*'; cat "$$root/LICENSE"; echo '*/'; cat "$$root/lib/wasm/wasm_exec.js"; } > $(WASM)/wasm_exec.js
	$(WASM_GO) build -trimpath -buildvcs=false -ldflags='-s -w -buildid=' -o $(WASM)/e2ee.wasm ./client/internal/wasm
	gzip -9nf $(WASM)/e2ee.wasm

# npm pack runs this. The package also holds the element's script, and the licences of the modules in the encryption core.
.PHONY: web-client-build
web-client-build: web-wasm web/node_modules
	rm -rf web/client/dist
	cd web/client && npx tsc --noEmit false
	cp transport/webapp/dist/rookery-chat.js web/client/dist
	GOOS=js GOARCH=wasm deploy/licences $(WASM) ./client/internal/wasm

.PHONY: web-build-check
web-build-check: web-wasm web/node_modules ## fail if transport/*/dist is out of date
	@fresh=$$(mktemp -d) && trap 'rm -rf "$$fresh"' EXIT && \
	(cd web/app && npx vite build --logLevel error --outDir "$$fresh") && \
	diff -rq "$$fresh" transport/webapp/dist && \
	(cd web/operator && npx vite build --logLevel error --outDir "$$fresh") && \
	diff -rq "$$fresh" transport/admin/dist || { echo "run make web-build"; exit 1; }

.PHONY: web-proto
web-proto: $(GENERATORS) web/node_modules ## generate the TypeScript code of the client and content schemas
	"$(GENERATORS)/buf" generate --template web/buf.gen.yaml

.PHONY: web-proto-check
web-proto-check: $(GENERATORS) web/node_modules ## fail if the TypeScript code of the schemas is out of date
	@fresh=$$(mktemp -d) && trap 'rm -rf "$$fresh"' EXIT && \
	"$(GENERATORS)/buf" generate --template web/buf.gen.yaml --output "$$fresh" && \
	diff -r "$$fresh/web/client/src/gen" web/client/src/gen || { echo "run make web-proto"; exit 1; }

##@ Servers for the end-to-end tests

.PHONY: releases
releases: ## build each release in .ci/releases.txt from the git history, and print its folder
	@awk '/^[^#]/ {print $$1}' .ci/releases.txt | tr -d '\r' | xargs -n 1 .ci/released

.PHONY: s3-server
s3-server: $(MINIO) ## install the S3 server of the end-to-end tests, and print its path (needs micromamba)
	@echo $(MINIO)

.PHONY: push-server
push-server: $(NTFY) web/node_modules ## install the UnifiedPush server of the end-to-end tests, and print its path (needs micromamba)
	@echo $(NTFY)

.PHONY: acme-server
acme-server: $(PEBBLE) ## install the ACME and DNS servers of the end-to-end tests, and print their folder
	@echo $(PEBBLE)

##@ Packages

.PHONY: dist
dist: ## archives and Debian packages in dist/, for PLATFORMS (needs GNU tools, dpkg-deb and zip)
	deploy/dist dist '$(VERSION)' $(PLATFORMS)

.PHONY: deploy-check
deploy-check: deploy-tools ## check and run the files in deploy/ (needs Debian 12, root and micromamba)
	PATH="$(DEPLOY_CONDA)/bin:$(DEPLOY_DEBIAN)/usr/bin:$(DEPLOY_DEBIAN)/usr/sbin:$$PATH" .ci/deploy $(E2E_FLAGS)

.PHONY: install-check
install-check: ## install this tree with go install, then run the binary and the README's example
	.ci/install

web/node_modules: web/package-lock.json
	cd web && npm ci --no-audit --no-fund
	@touch $@

e2e/agents/node_modules: e2e/agents/package-lock.json
	npm --prefix e2e/agents ci --no-audit --no-fund
	@touch $@

$(GOLANGCI):
	GOBIN=$(TOOLS) go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	mv $(TOOLS)/golangci-lint $@

$(GENERATORS):
	GOBIN=$@.part go install github.com/bufbuild/buf/cmd/buf@$(BUF_VERSION)
	GOBIN=$@.part go install google.golang.org/protobuf/cmd/protoc-gen-go@$(PROTOC_GEN_GO_VERSION)
	GOBIN=$@.part go install github.com/planetscale/vtprotobuf/cmd/protoc-gen-go-vtproto@$(VTPROTO_VERSION)
	mv $@.part $@

$(BENCHSTAT):
	GOBIN=$(TOOLS) go install golang.org/x/perf/cmd/benchstat@$(BENCHSTAT_VERSION)
	mv $(TOOLS)/benchstat $@

$(GOVULNCHECK):
	GOBIN=$(TOOLS) go install golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION)
	mv $(TOOLS)/govulncheck $@

$(SCRIPT_LINTERS):
	rm -rf $@.part
	micromamba create -q -y -p $@.part --override-channels -c conda-forge shellcheck=$(SHELLCHECK_VERSION) actionlint=$(ACTIONLINT_VERSION)
	mv $@.part $@

$(PEBBLE):
	GOBIN=$@.part go install github.com/letsencrypt/pebble/v2/cmd/...@$(PEBBLE_VERSION)
	mv $@.part $@

# conda-forge's build takes seconds to install. Compiling an S3 server takes minutes.
$(MINIO):
	rm -rf $@.part
	micromamba create -q -y -p $@.part --override-channels -c conda-forge minio-server=$(MINIO_VERSION)
	cp $@.part/bin/minio $@.part/minio
	mv $@.part/minio $@
	rm -rf $@.part

$(NTFY):
	rm -rf $@.part
	micromamba create -q -y -p $@.part --override-channels -c conda-forge ntfy=$(NTFY_VERSION)
	cp $@.part/bin/ntfy $@.part/ntfy
	mv $@.part/ntfy $@
	rm -rf $@.part

# The libraries are HAProxy's.
DEPLOY_PACKAGES := buildah ca-certificates curl iproute2 systemd liblua5.3-0 libopentracing-c-wrapper0

.PHONY: deploy-tools
deploy-tools: $(DEPLOY_CONDA) $(DEPLOY_DEBIAN)
	.ci/packages $(DEPLOY_PACKAGES)

$(DEPLOY_CONDA):
	rm -rf $@.part
	micromamba create -q -y -p $@.part --override-channels -c conda-forge \
		kubernetes-helm=$(HELM_VERSION) docker-compose=$(COMPOSE_VERSION)
	mv $@.part $@

# These two are only unpacked, because installing them would start their services.
$(DEPLOY_DEBIAN):
	rm -rf $@.part && mkdir -p $@.part
	flock .ci/packages apt-get update -qq
	cd $@.part && apt-get download -qq haproxy prometheus && for deb in *.deb; do dpkg-deb -x $$deb . && rm $$deb || exit 1; done
	mv $@.part $@

include sdk/sdk.mk .ci/api.mk deploy/release/release.mk

##@ Static checks

# This rule follows the includes, which define PYTHON_TOOLS.
.PHONY: site-lint
site-lint: $(PYTHON_TOOLS)/installed ## Ruff and mypy on the site's hook (needs micromamba)
	@.ci/packages mkdocs
	$(PYTHON_TOOLS)/bin/ruff check --no-cache --config sdk/python/pyproject.toml scripts/manual.py
	$(PYTHON) -m mypy --strict --cache-dir /dev/null --python-executable $(DEBIAN_PYTHON) scripts/manual.py
