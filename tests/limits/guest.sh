# shellcheck shell=bash
# Sourced by the scripts that boot an emulated machine, in which old_kernel_guest.sh is the first process.

# The tests and the programs of a build folder become /ringmain of the root file system, and that becomes an ext4 image.
guest_make_image() { # ROOT BUILD-FOLDER IMAGE
    local root=$1 build=$2 image=$3 program
    rm -rf "$root/ringmain"
    mkdir -p "$root/ringmain/build" "$root/work"
    cp -r tests docs tuning "$root/ringmain/"
    cp "$build/ringmain" "$root/ringmain/build/"
    (cd "$build" && find tests -type f -perm -u+x) | while read -r program; do
        install -D "$build/$program" "$root/ringmain/build/$program"
    done
    [ ! -e "$build/libringmain.so" ] || cp "$build/libringmain.so" "$root/usr/lib/"
    rm -f "$image"
    mke2fs -q -t ext4 -d "$root" "$image" 6G
}

# Runs the machine until it powers off, removes the image, and prints the results. Fails if a test has failed.
guest_boot() { # IMAGE LOG CONSOLE PARTS QEMU [OPTION...]
    local image=$1 log=$2 console=$3 parts=$4
    "${@:5}" -accel tcg,thread=multi -smp 2 -m 3072 -nographic -no-reboot -nic none \
        -append "root=/dev/vda rw console=$console quiet panic=-1 init=/ringmain/tests/limits/old_kernel_guest.sh -- $parts" \
        -drive "file=$image,format=raw,if=virtio,cache=unsafe" </dev/null >"$log" 2>&1 || true
    rm -f "$image"
    tr -d '\r' <"$log" | grep -E '^(## |FAILED|SKIP|---|[a-z ]+: [0-9]+ passed|ts=.*msg="starting")' || true
    tr -d '\r' <"$log" | tail -3 | grep -q '^old kernel: .* 0 failed'
}
