// Shows the difference between two texts, line by line.
import {h} from "./dom.js";
import {plural} from "./format.js";

const CELLS_MAX = 4e6; // beyond this, the whole middle counts as changed
const CONTEXT_LINES = 4;

// Returns [sign, line] pairs along a longest common subsequence. A line of JSON that has only
// gained or lost its comma is unchanged.
function compare(before, after) {
  const [a, b] = [before, after].map(lines => lines.map(line => line.replace(/,$/, "")));
  let head = 0;
  let tail = 0;
  while (head < a.length && a[head] === b[head]) head++;
  while (head + tail < Math.min(a.length, b.length) && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const [rows, columns] = [a.length - head - tail, b.length - head - tail];
  const lengths = new Uint16Array(rows * columns <= CELLS_MAX ? rows * columns : 0);
  const common = (i, j) => (i < rows && j < columns && lengths[i * columns + j]) || 0;
  for (let at = lengths.length - 1; at >= 0; at--) {
    const [i, j] = [Math.floor(at / columns), at % columns];
    lengths[at] = a[head + i] === b[head + j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
  }
  const pairs = [];
  for (let i = -head, j = -head; i < rows + tail || j < columns + tail;) {
    const isOutside = i < 0 || (i >= rows && j >= columns);
    if (isOutside || (i < rows && j < columns && a[head + i] === b[head + j])) {
      pairs.push([" ", after[head + j++]]);
      i++;
    } else if (j >= columns || (i < rows && common(i + 1, j) >= common(i, j + 1))) pairs.push(["-", before[head + i++]]);
    else pairs.push(["+", after[head + j++]]);
  }
  return pairs;
}

function run({sign, lines}) {
  if (sign !== " ") return h(sign === "+" ? "ins.ok" : "del.critical", lines.join(""));
  const hidden = lines.length - 2 * CONTEXT_LINES;
  return hidden < 2 ? lines.join("") : [lines.slice(0, CONTEXT_LINES).join(""),
    h("i.quiet", `  … ${plural(hidden, "unchanged line")}\n`), lines.slice(-CONTEXT_LINES).join("")];
}

export function difference(before, after) {
  const runs = [];
  for (const [sign, line] of compare(...[before, after].map(text => text.trimEnd().split("\n")))) {
    if (runs.at(-1)?.sign !== sign) runs.push({sign, lines: []});
    runs.at(-1).lines.push(`${sign} ${line}\n`);
  }
  return runs.some(({sign}) => sign !== " ") ? h("pre.schema", runs.map(run)) : h("p.empty", "The texts are equal.");
}
