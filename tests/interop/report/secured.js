// The parts that the round trips of security.py in JavaScript have in common.
'use strict';

const { readFileSync } = require('node:fs');
const { inspect } = require('node:util');

// Returns the options of tls.connect.
function tlsOptions(given) {
  const read = (path) => path && readFileSync(path);
  return { ca: read(given.ca), cert: read(given.certificate), key: read(given.key) };
}

function fail(error) {
  console.error(inspect(error, { depth: 10 }));
  process.exit(1);
}

// Calls roundTrip(settings, topic, word) with the program's arguments, and ends the process.
function runRoundTrip(roundTrip) {
  const [path, topic, word] = process.argv.slice(2);
  const lines = readFileSync(path, 'utf8').matchAll(/^(.*?)=(.*)$/gm);
  roundTrip(Object.fromEntries([...lines].map((line) => line.slice(1))), topic, word).then(() => {
    console.log(`read ${word}`);
    process.exit(0);
  }, fail);
}

module.exports = { fail, runRoundTrip, tlsOptions };
