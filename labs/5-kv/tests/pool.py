"""Lab 5: the awkward arguments that the tests give to every command."""

MAX_KEYS = 1023  # a request has at most 1,024 words
MAX_KEY_BYTES = 1024
MAX_VALUE_BYTES = 512 << 10
INT64 = range(-2 ** 63, 2 ** 63)

NUMBERS = (0, 1, -1, 2 ** 31, -2 ** 32, 2 ** 53 + 1,
           INT64[0], INT64[1], INT64[-2], INT64[-1])
# Each of these is used as a value and as a key.
STRINGS = (
    b"", b"x", b"X", b"%s%n", b"\0", b"x\0", b"x\0y", b"\xff\x80", b"\r\n",
    b"7\0", b"7\0x", b"7x", b"7 ", b" 7", b"7\n", b"+7", b"07", b"-0", b"-",
    b"--7", b"7.0", b"1e3", b"0x7",
    *(b"%d" % number for number in
      (*NUMBERS, INT64[0] - 1, INT64[-1] + 1, 2 ** 64 + 7, INT64[0] * 10)),
    b"7" * (MAX_KEY_BYTES - 1), b"7" * MAX_KEY_BYTES)
# Lifetimes that no test outlasts, and that are short or negative in 32 bits.
LIVES_MS = (2 ** 31, 2 ** 32, 2 ** 32 + 1, 2 ** 45)
# What a wrong version differs by.
VERSION_ERRORS = (-1, 1, 2 ** 32)
