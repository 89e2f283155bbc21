# Installation and the Debian package; included by the top-level Makefile. docs/install.md describes the targets.
# BINARY=FILE installs or packages that program instead of building one.
UNITDIR ?= $(PREFIX)/lib/systemd/system
BINARY  ?= $(BUILD)/ringmain
INSTALL_PATHS = DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' UNITDIR='$(UNITDIR)'

.PHONY: install uninstall deb
install: $(BINARY)
	$(Q)$(INSTALL_PATHS) tuning/install.sh install '$(BINARY)'

uninstall:
	$(Q)$(INSTALL_PATHS) tuning/install.sh uninstall

DEBDIR ?= $(BUILD)
deb: $(BINARY) $(if $(CROSS),$(SYSROOT)/.packages)
	$(Q)RINGMAIN_CROSS='$(CROSS)' RINGMAIN_SYSROOT='$(abspath $(SYSROOT))' tuning/debian/build.sh '$(BINARY)' '$(VERSION)' '$(DEBDIR)'
