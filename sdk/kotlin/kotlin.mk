# The Kotlin SDK. kotlinc is slow, so it runs twice: for the SDK, and for everything that uses it.

KOTLIN_VERSION := 2.3.20
KTLINT_VERSION := 1.8.0
JDK_VERSION    := 17.0.18
KOTLIN_TOOLS   := $(TOOLS)/kotlin-$(KOTLIN_VERSION)-$(KTLINT_VERSION)-$(JDK_VERSION)

KOTLIN_OUT  := sdk/kotlin/build
KOTLIN_JDK  := $(KOTLIN_TOOLS)/lib/jvm
KOTLIN_LIB  := $(KOTLIN_TOOLS)/libexec/kotlin/lib
KOTLIN_DEPS := $(KOTLIN_LIB)/kotlin-stdlib.jar:$(KOTLIN_LIB)/kotlinx-coroutines-core-jvm.jar
# Library.kt derives the same name from the JVM's properties.
KOTLIN_OS     := $(if $(filter Darwin,$(shell uname -s)),darwin,linux)
KOTLIN_NATIVE := $(KOTLIN_OUT)/resources/im/rookery/$(KOTLIN_OS)-$(subst arm64,aarch64,$(shell uname -m))
KOTLIN_SHIM   := $(KOTLIN_NATIVE)/librookery_jni$(suffix $(LIBRARY))

# These runs are too short to repay the optimising compiler.
JVM_FLAGS := -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
KOTLINC   := JAVA_HOME=$(KOTLIN_JDK) $(KOTLIN_TOOLS)/libexec/kotlin/bin/kotlinc $(JVM_FLAGS:%=-J%) -Wextra -Werror

.PHONY: sdk-kotlin-jar sdk-kotlin-build sdk-kotlin-lint sdk-kotlin-test
sdk-kotlin-jar: lib $(KOTLIN_OUT)/classes.jar $(KOTLIN_SHIM)
	cp $(LIBRARY) $(KOTLIN_NATIVE)/
	mkdir -p $(KOTLIN_OUT)/resources/META-INF/proguard
	$(call library-licences,$(KOTLIN_OUT)/resources/META-INF)
	cp sdk/kotlin/jni/rookery.pro $(KOTLIN_OUT)/resources/META-INF/proguard/
	cp $(KOTLIN_OUT)/classes.jar $(KOTLIN_OUT)/rookery.part
	$(KOTLIN_JDK)/bin/jar -uf $(KOTLIN_OUT)/rookery.part -C $(KOTLIN_OUT)/resources .
	mv $(KOTLIN_OUT)/rookery.part $(KOTLIN_OUT)/rookery.jar
	$(KOTLIN_JDK)/bin/jar -cf $(KOTLIN_OUT)/rookery-sources.jar -C sdk/kotlin/src .

sdk-kotlin-build: sdk-kotlin-jar $(KOTLIN_OUT)/tests.jar
	ln -sfn $(abspath $(KOTLIN_TOOLS)) $(KOTLIN_OUT)/tools

# The compiler checks the types, and fails on any warning.
sdk-kotlin-lint: $(KOTLIN_OUT)/tests.jar
	cd sdk/kotlin && $(KOTLIN_JDK)/bin/java $(JVM_FLAGS) -jar $(KOTLIN_TOOLS)/libexec/ktlint/ktlint-cli-all.jar \
		$(KTLINT_FLAGS) --relative 'src/*.kt' 'test/*.kt' 'conformance/*.kt'

# The tests run on a copy of the package, outside the checkout.
sdk-kotlin-test: build sdk-kotlin-build
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && cp $(KOTLIN_OUT)/rookery.jar $(KOTLIN_OUT)/tests.jar "$$dir" && cd "$$dir" && \
	env -u ROOKERY_LIBRARY $(KOTLIN_JDK)/bin/java $(JVM_FLAGS) -cp rookery.jar:tests.jar:$(KOTLIN_DEPS):$(KOTLIN_LIB)/kotlin-test.jar \
		im.rookery.test.RunnerKt "$(CURDIR)/bin/rookery" '$(KOTLIN_TESTS)'

# Java 8's API keeps the SDK close to what Android has.
$(KOTLIN_OUT)/classes.jar: $(wildcard sdk/kotlin/src/*.kt sdk/kotlin/src/generated/*.kt) $(KOTLIN_TOOLS)
	$(KOTLINC) -Xexplicit-api=strict -Xjdk-release=8 -module-name rookery -cp $(KOTLIN_DEPS) -d $@ $(filter %.kt,$^)

$(KOTLIN_OUT)/tests.jar: $(wildcard sdk/kotlin/test/*.kt sdk/kotlin/conformance/*.kt) $(KOTLIN_OUT)/Echo.kt $(KOTLIN_OUT)/classes.jar
	$(KOTLINC) -Xfriend-paths=$(KOTLIN_OUT)/classes.jar -cp $(KOTLIN_OUT)/classes.jar:$(KOTLIN_DEPS):$(KOTLIN_LIB)/kotlin-test.jar \
		-d $@ $(filter %.kt,$^)

$(KOTLIN_OUT)/Echo.kt: sdk/kotlin/README.md
	@mkdir -p $(@D)
	awk 'inside && /^```/ {exit} inside; /^```kotlin/ {inside = 1}' $< >$@

$(KOTLIN_SHIM): sdk/kotlin/jni/rookery_jni.c sdk/c/rookery.h $(KOTLIN_TOOLS)
	@mkdir -p $(@D)
	$(CC) -shared -fPIC -O2 -Wall -Wextra -Wno-unused-parameter -Werror -Isdk/c -I$(KOTLIN_JDK)/include -I$(KOTLIN_JDK)/include/$(KOTLIN_OS) -o $@ $< -ldl

$(KOTLIN_TOOLS):
	rm -rf $@.part
	micromamba create -q -y -p $@.part --override-channels -c conda-forge kotlin=$(KOTLIN_VERSION) ktlint=$(KTLINT_VERSION) openjdk=$(JDK_VERSION)
	mv $@.part $@
