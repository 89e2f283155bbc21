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

# Checked while this file is read, because a parallel build would not wait for a prerequisite.
ifneq ($(filter deb,$(MAKECMDGOALS)),)
ifneq ($(shell command -v dh >/dev/null && command -v python3 >/dev/null && echo found),found)
$(error make deb needs debhelper and Python: apt-get install debhelper python3)
endif
endif

DEBDIR ?= $(BUILD)
deb: $(BINARY) $(if $(CROSS),$(SYSROOT)/.packages)
	$(Q)RINGMAIN_CROSS='$(CROSS)' RINGMAIN_SYSROOT='$(abspath $(SYSROOT))' tuning/debian/build.sh '$(BINARY)' '$(VERSION)' '$(DEBDIR)'
