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

make_root() {
    tuning/debian/sysroot.sh arm64 "$root" liburing2 libjemalloc2 liblz4-1 libzstd1 libsnappy1v5 zlib1g libssl3 libjansson4 \
        libexpat1 libpcre2-8-0 libmicrohttpd12 libcmocka0 libnuma1 kcat python3 iproute2 procps base-files bash dash coreutils \
        diffutils findutils grep sed mawk mount util-linux libc-bin
    ln -sf mawk "$root/usr/bin/awk"
    echo "127.0.0.1 localhost" >"$root/etc/hosts"
    echo "root:x:0:0::/root:/bin/bash" >"$root/etc/passwd"
    chmod 1777 "$root/tmp"
}

# It loads the drivers of the disk and of ext4, in the order of their dependencies, unless the kernel has them built in.
make_initramfs() {
    local folder=$vm/initramfs module file
    rm -rf "$folder"
    mkdir -p "$folder/root"
    cp "$kernel/bin/busybox" "$folder/"
    {
        echo '#!/busybox sh'
        for module in virtio virtio_ring virtio_pci_{legacy,modern}_dev virtio_pci virtio_blk crc16 crc32c_generic mbcache jbd2 ext4; do
            file=$(find "$kernel/usr/lib/modules" -name "$module.ko*")
            [ -n "$file" ] || continue
            xz -dcf "$file" >"$folder/$module.ko"
            echo "/busybox insmod /$module.ko"
        done
        echo '/busybox mount -t devtmpfs dev /dev && /busybox mount -t ext4 /dev/vda /root && /busybox mount --move /dev /root/dev'
        echo '/busybox mount -t proc proc /root/proc && /busybox mount -t sysfs sys /root/sys && /busybox ln -s /proc/self/fd /root/dev/fd'
        echo 'exec /busybox switch_root /root /ringmain/tests/limits/old_kernel_guest.sh "$@"'
    } >"$folder/init"
    chmod +x "$folder/init"
    (cd "$folder" && find . | cpio --quiet -o -H newc) >"$vm/initramfs.cpio"
}

make -s -j"$(nproc)" CROSS=arm64 DEBUG=1 T=unit/io/rea all unit-programs >/dev/null
tuning/debian/sysroot.sh arm64 "$kernel" "$kernel_package" busybox-static
make_root
make_initramfs
guest_make_image "$root" "$build" "$vm/root.ext4"
vmlinuz=$(echo "$kernel"/boot/vmlinuz-*)
echo "Booting ${vmlinuz##*/}; its output is in $vm/$pages.log"
guest_boot "$vm/root.ext4" "$vm/$pages.log" ttyAMA0 "${*:-default io transports user}" \
    qemu-system-aarch64 -machine virt -cpu neoverse-n1 -kernel "$vmlinuz" -initrd "$vm/initramfs.cpio"
