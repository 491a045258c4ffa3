// Chooses the next answer to grade. `open` says which answers are left.

/**
 * The first one after `index`, going around; -1 if there is none.
 * @param {boolean[]} open
 * @param {number} index
 */
export function nextOpen(open, index) {
  const later = open.indexOf(true, index + 1);
  return later < 0 ? open.indexOf(true) : later;
}

/**
 * The middle of the longest run, which is far from a colleague who grades in
 * order; -1 if nothing is left.
 * @param {boolean[]} open
 */
export function farOpen(open) {
  let middle = -1, longest = 0, length = 0;
  open.forEach((isOpen, index) => {
    length = isOpen ? length + 1 : 0;
    if (length > longest) [longest, middle] = [length, index - Math.floor(length / 2)];
  });
  return middle;
}
