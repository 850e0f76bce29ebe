// Shows a key or a value as text, as indented JSON, or in hexadecimal.
import {h} from "./dom.js";
import {bytes} from "./format.js";

const SHORT_LETTERS = 200;
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|\[\]|{}|[[\]{},:]|[^\s[\]{},:]+/g;
const COLOURED_TOKENS_MAX = 4000;
const DEPTH_MAX = 20;

const hex = binary => [...binary].map(byte => byte.charCodeAt().toString(16).padStart(2, 0)).join(" ");
const dump = binary => (binary.match(/.{1,16}/gs) ?? [])
  .map(line => `${hex(line).padEnd(49)}${line.replace(/[^ -~]/g, ".")}`).join("\n");

// Indents the text's own tokens, because JSON.stringify() would round long numbers.
export function indent(text, wantsColours = true) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  const tokens = text.match(JSON_TOKEN);
  const hasColours = wantsColours && tokens.length <= COLOURED_TOKENS_MAX;
  let depth = 0;
  const newLine = step => `\n${"  ".repeat(Math.min(depth += step, DEPTH_MAX))}`;
  const pieces = tokens.map((token, i) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    if (token === ",") return token + newLine(0);
    if (token === ":") return ": ";
    if (!hasColours || tokens[i + 1] === ":") return token;
    return h(token[0] === '"' ? "span.ok" : "span.accent", token);
  });
  return hasColours ? pieces : pieces.join("");
}

export function inShort(value) {
  if (value?.decoded) return inShort(value.decoded);
  if (!value?.bytes) return h("i.quiet", value ? "empty" : "null");
  return value.text?.slice(0, SHORT_LETTERS) ??
    [h("i.quiet", "binary "), hex(atob(value.base64.slice(0, 64)))];
}

export function inFull(value) {
  if (!value?.bytes) return inShort(value);
  return value.shown ??= h("pre", "text" in value ? indent(value.text) : dump(atob(value.base64)),
    value.cut && h("i.quiet", ` … of ${bytes(value.bytes)}`));
}
