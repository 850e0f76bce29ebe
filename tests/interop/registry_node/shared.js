// The parts that the programs of both registry clients share. The tool carries their records to and from the brokers.
'use strict';

const { deepStrictEqual } = require('assert');
const { execFileSync } = require('child_process');
const fs = require('fs');

const [bootstrap, urls, toolPath, prefix] = process.argv.slice(2);
const cases = require('../schemas/cases.json');

const url = (broker) => urls.split(',')[broker];
const text = (file) => fs.readFileSync(`../schemas/${file}`, 'utf8');
const printed = (item) => ({ ...item.value, ...item.printed });
const tool = (words, input = '') => execFileSync(toolPath, ['-b', bootstrap, ...words], { input, stdio: 'pipe' }).toString();

// Compares as JSON, without regard to classes and the order of members.
const expectSame = (found, wanted) => deepStrictEqual(JSON.parse(JSON.stringify(found)), wanted);

function record(...fields) {
  return JSON.stringify({ type: 'record', name: 'Item', fields: [{ name: 'id', type: 'long' }, ...fields] });
}

const versions = {
  first: record(),
  respelled: '{"fields": [{"type": {"type": "long"}, "name": "id"}],\n "name": "Item", "type": "record"}',
  second: record({ name: 'colour', type: 'string', default: 'red' }),
  incompatible: record({ name: 'weight', type: 'int' }),
};

// Sends the client's bytes, and demands that the tool prints the case.
function expectPrinted(item, topic, value, headers = {}) {
  const row = {
    value_base64: value.toString('base64'),
    headers: Object.entries(headers).map(([key, bytes]) => ({ key, value_base64: bytes.toString('base64') })),
  };
  tool(['topic', 'create', topic, '-p', '1']);
  tool(['produce', topic, '-i', 'json'], JSON.stringify(row));
  expectSame(JSON.parse(tool(['consume', topic, '--decode', '-n', '1'])), printed(item));
}

// Returns the bytes that the tool writes for a case.
function producedByTool(item, topic) {
  const references = item.uses ? ['--reference', `${item.uses.name}=${topic}-used`] : [];
  if (item.uses) tool(['schema', 'register', `${topic}-used`, `../schemas/${item.uses.file}`]);
  tool(['schema', 'register', `${topic}-value`, `../schemas/${item.file}`, ...references]);
  tool(['topic', 'create', topic, '-p', '1']);
  tool(['produce', topic, '--schema', `${topic}-value`, ...(item.message ? ['--message', item.message] : [])],
    JSON.stringify(printed(item)));
  return Buffer.from(tool(['consume', topic, '--encoding', 'hex', '-n', '1']).trim(), 'hex');
}

module.exports = { cases, expectPrinted, expectSame, prefix, producedByTool, text, url, versions };
