# The comparison of the API with the last release. .ci/api/go.mod pins apidiff.

OASDIFF_VERSION := v1.39.0
GRIFFE_VERSION  := 2.0.0
PYYAML_VERSION  := 6.0.3
JQ_VERSION      := 1.8.1

OASDIFF   := $(TOOLS)/oasdiff-$(OASDIFF_VERSION)
API_CONDA := $(TOOLS)/api-$(PYTHON_VERSION)-$(GRIFFE_VERSION)-$(PYYAML_VERSION)-$(JQ_VERSION)

##@ Static checks

.PHONY: api-check
api-check: build $(GENERATORS) $(OASDIFF) $(API_CONDA)/installed web/node_modules ## fail on an unlisted break of the last release's API (needs Node.js, micromamba and the git history)
	PATH="$(GENERATORS):$(OASDIFF):$(API_CONDA)/bin:$$PATH" .ci/api/check

.PHONY: api-lint
api-lint: $(GOLANGCI) $(PYTHON_TOOLS)/installed $(API_CONDA)/installed web/node_modules ## the linters, on the code of api-check
	cd .ci/api && $(GOLANGCI) run ./...
	$(PYTHON_TOOLS)/bin/ruff check --no-cache --config sdk/python/pyproject.toml .ci/api
	$(PYTHON) -m mypy --strict --follow-untyped-imports --cache-dir /dev/null --python-executable $(API_CONDA)/bin/python .ci/api/python.py
	web/node_modules/.bin/eslint --max-warnings 0 --config web/eslint.config.js .ci/api
	web/node_modules/.bin/tsc -p .ci/api

$(OASDIFF):
	GOBIN=$@.part go install github.com/oasdiff/oasdiff@$(OASDIFF_VERSION)
	mv $@.part $@

$(API_CONDA)/installed:
	rm -rf $(@D)
	micromamba create -q -y -p $(@D) --override-channels -c conda-forge \
		python=$(PYTHON_VERSION) griffe=$(GRIFFE_VERSION) pyyaml=$(PYYAML_VERSION) jq=$(JQ_VERSION)
	touch $@
