#!/bin/sh
# Gradescope runs this once, as root, when the autograder's image is built.
set -e
cd "${AUTOGRADER:-/autograder}/source"

# Gradescope's images lack GCC 16. run_autograder uses the same directory.
tools=${AUTOGRADER:-/autograder}/toolchain
sh grader/needs --check >/dev/null 2>&1 || sh grader/toolchain "$tools"
export PATH="$tools/bin:$PATH"
# The strongest sandbox that grading knows; without it the next best is taken.
if command -v apt-get >/dev/null && ! command -v bwrap >/dev/null; then
    { apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -y -q bubblewrap; } ||
        echo "bubblewrap is not available; submissions will run as another user"
fi
# What every submission shares is compiled now, once.
make tools sim kit confine
