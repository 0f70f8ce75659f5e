# The release: every package, in dist/. README.md in this folder lists the files.

ZIG_VERSION        := 0.15.2
AUDITWHEEL_VERSION := 6.6.0

ZIG        := $(TOOLS)/zig-$(ZIG_VERSION)
AUDITWHEEL := $(TOOLS)/auditwheel-$(AUDITWHEEL_VERSION)

RELEASE_ENV = ZIG="$(ZIG)" PYTHON="$(PYTHON)" KOTLIN_TOOLS="$(KOTLIN_TOOLS)" KOTLIN_VERSION=$(KOTLIN_VERSION) DART_SDK="$(DART_SDK)"

##@ Packages

.PHONY: release
release: $(ZIG)/installed $(PYTHON_TOOLS)/installed $(KOTLIN_OUT)/classes.jar web/node_modules ## replace dist/ with all packages, for PLATFORMS (needs Linux x86-64, Node.js, micromamba, dpkg-deb, zip and unzip)
	rm -rf dist dist.part
	$(RELEASE_ENV) deploy/release/build dist.part '$(VERSION)' $(PLATFORMS)
	mv dist.part dist

.PHONY: npm-package
npm-package: web/node_modules ## only the npm package, in dist/ (needs Node.js)
	deploy/release/npm dist '$(VERSION)'

.PHONY: release-check
release-check: deploy-tools $(ZIG)/installed $(AUDITWHEEL)/installed $(PYTHON_TOOLS)/installed $(KOTLIN_TOOLS) $(DART_SDK) ## install each package in dist/, and run its README's bot (needs Debian 12, root, a C compiler and micromamba)
	$(RELEASE_ENV) PATH="$(DEPLOY_CONDA)/bin:$$PATH" AUDITWHEEL="$(AUDITWHEEL)/bin/auditwheel" .ci/release dist $(E2E_FLAGS)

# The package keeps Zig's licence in micromamba's cache, which need not last.
$(ZIG)/installed:
	rm -rf $(@D)
	micromamba create -q -y -p $(@D) --override-channels -c conda-forge zig=$(ZIG_VERSION)
	cp "$$(sed -n 's/.*"extracted_package_dir": "\(.*\)".*/\1/p' $(@D)/conda-meta/zig_impl_*.json)/info/licenses/zig-source/LICENSE" $(@D)
	touch $@

$(AUDITWHEEL)/installed:
	rm -rf $(@D)
	micromamba create -q -y -p $(@D) --override-channels -c conda-forge auditwheel=$(AUDITWHEEL_VERSION)
	touch $@
