#!/bin/sh
# clean.sh BUILD - deletes what the kit has made in a build directory.
#
# build/ is the kit's own, and so is the container's build/linux/.
# Another directory may hold the user's files too, so an entry is deleted only
# if the kit uses its name, and if it is not in the list of what was there before
# the first build (settings.mk and launch.py write that).
# Rarer outputs with common names, such as patches/, are left to the user.

case $1 in build | build/linux) exec rm -rf "$1" ;; esac
[ -d "$1" ] || exit 0
before=$1/.before-conclave

if [ -f "$before" ]; then
    for path in "$1"/*; do
        name=${path##*/}
        case $name in
        demo | demo-*) [ -f "$path/demo.json" ] || continue ;;
        release | debug | asan | x86_64 | aarch64 | clang | needs | needs-libuv | \
            tried-libuv | cache | cluster.conf | submission.tar.gz | \
            playground | tours | learn | debugged-test | last-failures | \
            passed | timelines | untrusted-archives | handout | mutants) ;;
        *) continue ;;
        esac
        grep -qxF -e "$name" "$before" || rm -rf -- "$path" "$1/.$name.lock" || exit
    done
    rm -f -- "$before"
fi
rmdir -- "$1" 2>/dev/null || [ -z "$(ls -A -- "$1")" ] ||
    echo "The other files in $1 stay, because they may be yours."
