#!/bin/bash
# The io_uring backend on arm64, which qemu-user cannot run: boots a Debian kernel in an emulated Neoverse N1 and runs
# the parts of tests/limits/old_kernel_guest.sh there. Needs neither root nor KVM.
# On Debian 12, after: apt-get install cpio e2fsprogs gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-system-arm xz-utils
# usage: arm64_kernel.sh [4k|16k [PART...]]; 4k is Debian 12's Linux 6.1, and 16k the kernel with 16 KiB pages from its
# backports. Debian has none with 64 KiB pages. Downloads are kept in build/vm.
set -eu
cd "$(dirname "$0")/../.."
. tests/limits/guest.sh
PATH=$PATH:/usr/sbin
pages=${1:-4k}
[ $# -eq 0 ] || shift
case $pages in
4k) kernel_package=linux-image-arm64 ;;
16k) kernel_package=linux-image-arm64-16k/bookworm-backports ;;
*) echo "usage: arm64_kernel.sh [4k|16k [PART...]]" >&2 && exit 2 ;;
esac
for needed in aarch64-linux-gnu-gcc apt-get cpio mke2fs qemu-system-aarch64 xz; do
    command -v $needed >/dev/null && continue
    . tests/support/totals.sh
    require "arm64 kernel" $needed
done
build="build-arm64-debug" vm=build/vm
root=$vm/root kernel=$vm/kernel-$pages

make -s -j"$(nproc)" CROSS=arm64 DEBUG=1 T=unit/io/rea all unit-programs >/dev/null
tuning/debian/sysroot.sh arm64 "$kernel" "$kernel_package" busybox-static
guest_make_root arm64 "$root"
guest_make_initramfs "$kernel" "$vm/initramfs.cpio"
guest_make_image "$root" "$build" "$vm/root.ext4"
vmlinuz=$(echo "$kernel"/boot/vmlinuz-*)
echo "Booting ${vmlinuz##*/}; its output is in $vm/$pages.log"
guest_boot "$vm/root.ext4" "$vm/$pages.log" ttyAMA0 "${*:-default io transports user}" \
    qemu-system-aarch64 -machine virt -cpu neoverse-n1 -kernel "$vmlinuz" -initrd "$vm/initramfs.cpio"
