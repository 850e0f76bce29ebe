// A peer of test_message_indexes.py, with the Protobuf serializer and deserializer of @confluentinc/schemaregistry.
'use strict';

const fs = require('fs');
const { createFileRegistry, createMutableRegistry, fromBinary, fromJson } = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
const sr = require('@confluentinc/schemaregistry');

const [url, topic, action, ...items] = process.argv.slice(2);
const types = createFileRegistry(fromBinary(FileDescriptorSetSchema, fs.readFileSync('ledger.descriptors')));
const client = new sr.SchemaRegistryClient({ baseURLs: [url] });

async function read(record) {
  return (await new sr.ProtobufDeserializer(client, sr.SerdeType.VALUE, {}).deserialize(topic, Buffer.from(record, 'hex'))).$typeName;
}

async function write(name) {
  const type = types.getMessage(name);
  const serializer = new sr.ProtobufSerializer(client, sr.SerdeType.VALUE, {
    autoRegisterSchemas: ['register', 'normalize'].includes(action),
    normalizeSchemas: action === 'normalize',
    useLatestVersion: action === 'latest',
    registry: createMutableRegistry(types),
  });
  return (await serializer.serialize(topic, fromJson(type, { [type.fields[0].name]: 5 }))).toString('hex');
}

Promise.all(items.map(action === 'read' ? read : write)).then((lines) => console.log(lines.join('\n')));
