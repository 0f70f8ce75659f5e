# The Python SDK. It is checked with the oldest Python that it supports.

PYTHON_VERSION     := 3.10.22
RUFF_VERSION       := 0.16.9
MYPY_VERSION       := 1.20.0
PIP_VERSION        := 26.2.1
SETUPTOOLS_VERSION := 84.0.0

PYTHON_TOOLS := $(TOOLS)/python-$(PYTHON_VERSION)-$(RUFF_VERSION)-$(MYPY_VERSION)-$(PIP_VERSION)-$(SETUPTOOLS_VERSION)
PYTHON       := $(PYTHON_TOOLS)/bin/python
PYTHON_ENV   := PYTHONPATH="$(CURDIR)/sdk/python/src:$(CURDIR)/sdk/python/tests" ROOKERY_LIBRARY="$(CURDIR)/$(LIBRARY)"

# An environment holds its own path, so it cannot be moved into place.
$(PYTHON_TOOLS)/installed:
	rm -rf $(@D)
	micromamba create -q -y -p $(@D) --override-channels -c conda-forge python=$(PYTHON_VERSION) \
		ruff=$(RUFF_VERSION) mypy=$(MYPY_VERSION) pip=$(PIP_VERSION) setuptools=$(SETUPTOOLS_VERSION)
	touch $@

# The conformance driver runs the package in build/src with build/python.
.PHONY: sdk-python-build
sdk-python-build: lib $(PYTHON_TOOLS)/installed ## the wheel in sdk/python/dist (needs micromamba)
	cd sdk/python && rm -rf build dist && mkdir build && cp -R pyproject.toml setup.py README.md src build
	$(call library-licences,sdk/python/build)
	mv sdk/python/build/THIRD-PARTY sdk/python/build/NOTICE
	cp $(LIBRARY) sdk/python/build/src/rookery
	ln -s $(abspath $(PYTHON)) sdk/python/build/python
	ROOKERY_PACKAGE_VERSION='$(VERSION)' $(PYTHON) -m pip wheel -q --no-index --no-build-isolation -w sdk/python/dist sdk/python/build
	rm -r sdk/python/build/README.md sdk/python/build/build

.PHONY: sdk-python-lint
sdk-python-lint: $(PYTHON_TOOLS)/installed
	cd sdk/python && $(PYTHON_TOOLS)/bin/ruff check . && $(PYTHON) -m mypy

.PHONY: sdk-python-test
sdk-python-test: build sdk-python-build
	$(PYTHON_ENV) $(PYTHON) -m unittest discover -s sdk/python/tests $(PYTHON_TEST_FLAGS)

.PHONY: sdk-python-bench
sdk-python-bench: build lib $(PYTHON_TOOLS)/installed ## CPU per message of the Go SDK and both Python clients (PYTHON_BENCH_FLAGS=--help)
	go build -o bin/python-baseline ./sdk/python/bench
	$(PYTHON_ENV) $(PYTHON) sdk/python/bench/compare.py bin/python-baseline $(PYTHON_BENCH_FLAGS)
