# Installation, the packages and the tarball; included by the top-level Makefile. docs/install.md describes the targets.
# BINARY=FILE installs that program, or makes the Debian package of it, instead of building one.
UNITDIR ?= $(PREFIX)/lib/systemd/system
BINARY  ?= $(BUILD)/ringmain
INSTALL_PATHS = DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' UNITDIR='$(UNITDIR)'

.PHONY: install uninstall deb dist rpm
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

ifneq ($(filter dist rpm,$(MAKECMDGOALS)),)
ifeq ($(shell command -v python3),)
$(error The manual pages need Python: apt-get install python3)
endif
endif
ifneq ($(filter rpm,$(MAKECMDGOALS)),)
ifeq ($(shell command -v rpmbuild),)
$(error make rpm needs rpmbuild: apt-get install rpm)
endif
endif

# The program of the tarball and the RPM. docs/decisions/distributions.md says why these libraries are linked
# statically, and NOTICE has their terms.
DISTDIR     ?= $(BUILD)
DIST_BINARY := $(BUILD)/dist/ringmain
DIST_STATIC := -l:liburing.a -l:libjemalloc_pic.a -l:libzstd.a -l:libsnappy.a -l:libsqlite3.a
DIST_LIBS    = $(DIST_STATIC) $(filter-out -luring -ljemalloc -lzstd -lsnappy,$(LIBS)) -l:libstdc++.so.6

$(BUILD)/net/tools/sql/sqlite.static.o: net/tools/sql/sqlite.c | $(if $(CROSS),$(SYSROOT)/.packages)
	$(Q)mkdir -p $(@D); echo "  CC   $<"; $(CCACHE) $(CC) $(CPPFLAGS) -DRINGMAIN_STATIC_SQLITE $(CFLAGS) -MMD -MP -c -o $@ $<

# That object takes the place of the library's sqlite.o. With -z now, a missing symbol stops the start and not a request.
$(DIST_BINARY): $(BUILD)/net/main.o $(BUILD)/net/tools/sql/sqlite.static.o $(BUILD)/libringmain.a tuning/install.mk
	@mkdir -p $(@D); echo "  LD   $@"
	$(Q)$(CC) $(LDFLAGS) -Wl,-z,relro,-z,now -o $@ $(filter %.o %.a,$^) $(DIST_LIBS)

dist rpm: $(DIST_BINARY)
	$(Q)tuning/dist/check.sh $<
	$(Q)tuning/dist/build.sh $(if $(filter rpm,$@),rpm,tarball) $< '$(VERSION)' "$$($(CC) -dumpmachine | cut -d- -f1)" '$(DISTDIR)'
