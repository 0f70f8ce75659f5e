# The Dart SDK. Only the rule that installs Dart uses the network.

DART_VERSION := 3.12.1
DART_SDK     := $(TOOLS)/dart-$(DART_VERSION)
DART         := CI=true $(DART_SDK)/bin/dart --suppress-analytics
DART_CONFIG  := sdk/dart/.dart_tool/package_config.json
DART_SOURCES := $(wildcard sdk/dart/lib/*.dart sdk/dart/lib/src/*.dart)

.PHONY: sdk-dart-build sdk-dart-lint sdk-dart-test
sdk-dart-build: lib bin/dart/driver
	rm -rf bin/dart/rookery && mkdir bin/dart/rookery
	$(call library-licences,bin/dart/rookery)
	cp -R $(addprefix sdk/dart/,README.md pubspec.yaml lib) bin/dart/rookery
	cp $(LIBRARY) bin/dart/rookery/lib

sdk-dart-lint: $(DART_CONFIG)
	cd sdk/dart && $(DART) format --output=none --set-exit-if-changed lib test conformance
	cd sdk/dart && $(DART) analyze --fatal-infos

sdk-dart-test: build sdk-dart-build
	cd sdk/dart && ROOKERY_LIBRARY="$(CURDIR)/$(LIBRARY)" $(DART) run test/all.dart $(DART_TESTS)

# The driver is compiled ahead of time, as a released app is. The tests run in the JIT.
bin/dart/driver: sdk/dart/conformance/driver.dart $(DART_SOURCES) $(DART_CONFIG)
	@mkdir -p $(@D)
	$(DART) compile exe -o $@ $<

$(DART_CONFIG): sdk/dart/pubspec.yaml $(DART_SDK)
	cd sdk/dart && $(DART) pub get --offline
	@touch $@

# The analyzer needs the version file, which the package lacks.
$(DART_SDK):
	rm -rf $@.part
	micromamba create -q -y -p $@.part --override-channels -c conda-forge dart-sdk=$(DART_VERSION)
	echo $(DART_VERSION) > $@.part/version
	mv $@.part $@
