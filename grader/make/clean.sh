#!/bin/sh
# clean.sh BUILD - deletes the build directory, if it is the kit's build/ or lies inside it.
#
# Any other directory may hold the user's files too.

path=$(realpath -ms -- "$1") || exit
# A link on the way may lead out of build/. If the last name is a link, only the link goes.
parent=$(realpath -m -- "${path%/*}/") || exit
path=${parent%/}/${path##*/}
case $path in
"$(pwd -P)/build" | "$(realpath -m build)"/*) exec rm -rf -- "$path" ;;
esac

[ -e "$path" ] || exit 0
quoted=$(printf '%s\n' "$path" | sed "s/'/'\\\\''/g")
echo "Nothing was deleted, because BUILD is outside the kit's build/. If it holds none of"
echo "your own files, delete it with: rm -rf '$quoted'"
