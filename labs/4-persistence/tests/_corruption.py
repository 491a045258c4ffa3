"""Lab 4: generates the kinds and sizes of damage that a node must detect."""

from __future__ import annotations

from typing import Iterator

from conclave import Cluster, Region

_Image = dict[str, bytes]


def _overwritten(image: _Image, region: Region, data: bytes = b"") -> _Image:
    """Returns the image with `data`, followed by zeros, in the region."""
    old = image[region.name]
    new = data.ljust(region.end - region.start, b"\0")
    return {**image, region.name: old[:region.start] + new + old[region.end:]}


def _corruptions(c: Cluster, image: _Image, region: Region
                 ) -> Iterator[tuple[str, _Image]]:
    """Yields descriptions and images, each with damage inside the region."""
    name, start, end = region

    def length() -> int:
        """Every order of magnitude is equally likely."""
        return int((end - start) ** c.rng.random())

    def anywhere() -> Region:
        size = length()
        at = c.rng.randint(start, end - size)
        return Region(name, at, at + size)

    for part in (region, Region(name, start, start + length()),
                 Region(name, end - length(), end), anywhere()):
        yield f"{part} are zeroed", _overwritten(image, part)
    part = anywhere()
    yield (f"{part} are replaced by random bytes",
           _overwritten(image, part, c.rng.randbytes(part.end - part.start)))
    # Two equal flips at this distance cancel out in an XOR of bytes or words.
    at, bit = c.rng.randrange(start,
                              max(start + 1, end - 8)), c.rng.randrange(8)
    data = bytearray(image[name])
    offsets = range(at, end, 8)[:2]
    for offset in offsets:
        data[offset] ^= 1 << bit
    yield (f"bit {bit} flips in bytes {list(offsets)} of {name}",
           {**image, name: bytes(data)})


def _header_flips(image: _Image, region: Region
                  ) -> Iterator[tuple[str, _Image]]:
    """Like _corruptions, with a flip in each of the region's first words."""
    name, start, end = region
    for at in range(start, end, 4)[:10]:
        flipped = bytes([image[name][at] ^ 2])
        yield (f"bit 1 flips in byte {at} of {name}",
               _overwritten(image, Region(name, at, at + 1), flipped))


async def _replace_disk(c: Cluster, what: str, image: _Image) -> None:
    """Stops node 1, and gives it a damaged disk."""
    if c.alive(1):
        await c.power_cut(1)
    await c.disk.restore(1, image)
    c.note(f"node 1's disk: {what}", "damage")
