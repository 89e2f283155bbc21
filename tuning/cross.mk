# make CROSS=arm64, or CROSS=amd64 on an arm64 machine; included by the top-level Makefile. It needs Debian 12's cross
# compiler. The libraries of that architecture are unpacked into build/sysroot, and qemu-user runs the programs.
CROSS_CPU := $(if $(filter arm64,$(CROSS)),aarch64,$(if $(filter amd64,$(CROSS)),x86_64,$(error CROSS is arm64 or amd64)))
SYSROOT   := build/sysroot/$(CROSS)
override CC := $(filter %ccache,$(CC)) $(CROSS_CPU)-linux-gnu-gcc
AR        := $(CROSS_CPU)-linux-gnu-ar
CPPFLAGS  += --sysroot=$(SYSROOT)
LDFLAGS   += --sysroot=$(SYSROOT) -L$(SYSROOT)/usr/lib/$(CROSS_CPU)-linux-gnu
export RINGMAIN_EMULATOR ?= qemu-$(CROSS_CPU) -L $(CURDIR)/$(SYSROOT)

ifeq ($(shell command -v $(lastword $(CC))),)
$(error CROSS=$(CROSS) needs: apt-get install gcc-$(subst _,-,$(CROSS_CPU))-linux-gnu libc6-dev-$(CROSS)-cross qemu-user)
endif

SYSROOT_PACKAGES := libc6-dev liburing-dev libjemalloc-dev liblz4-dev libzstd-dev libsnappy-dev zlib1g-dev libssl-dev \
    libexpat1-dev libpcre2-dev libxxhash-dev libcurl4-openssl-dev libkrb5-dev \
    libsqlite3-dev libedit-dev libyaml-dev libnuma1 libcmocka-dev

$(SYSROOT)/.packages: tuning/cross.mk
	@tuning/debian/sysroot.sh $(CROSS) $(SYSROOT) $(SYSROOT_PACKAGES)
	@touch $@
